package group

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
	"gregor/internal/coordinator/group/assign"
)

// wantUnsubscribed checks which of the topics t and u the group g no longer reads.
func (w *world) wantUnsubscribed(t *testing.T, when string, want ...string) {
	t.Helper()
	got := slices.DeleteFunc([]string{"t", "u"}, func(topic string) bool { return !w.m.hasUnsubscribed("g", topic) })
	if !slices.Equal(got, want) {
		t.Errorf("%s: the group has unsubscribed from %q, want %q\n%s", when, got, want, w.take())
	}
}

func generationThatReads(protocolType, topic string) coordinator.Record {
	l := newLive(1)
	l.protocolType, l.protocol, l.generation = protocolType, new("range"), 1
	subscription := (&kmsg.ConsumerMemberMetadata{Topics: []string{topic}}).AppendTo(nil)
	l.add(&member{id: "a", sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 10_000, protocols: []protocol{{"range", subscription}}})
	return groupRecord("g", l)
}

func TestAClassicGroupHasUnsubscribedOnlyWhileItsMembersReadOtherTopics(t *testing.T) {
	join := &kmsg.JoinGroupRequest{
		Group: "g", ProtocolType: consumerProtocolType, SessionTimeoutMillis: 10_000, RebalanceTimeoutMillis: 10_000,
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}},
	}
	w := worldFrom(storedOffset("g", 1))
	w.wantUnsubscribed(t, "with commits, but no members")
	w.ask(Caller{}, join)
	w.wantUnsubscribed(t, "before the first generation")

	worldFrom(storedOffset("g", 1), generationThatReads("connect", "u")).wantUnsubscribed(t, "with unknown subscriptions")

	w = worldFrom(storedOffset("g", 1), generationThatReads(consumerProtocolType, "u"))
	w.wantUnsubscribed(t, "in a stable group", "t")
	w.ask(Caller{}, join)
	w.wantUnsubscribed(t, "in a rebalance", "t")
	w.commitAs("g", "a", 1, "t", 2)
	w.wantUnsubscribed(t, "after a commit without a subscription")

	w = worldFrom(storedOffset("g", 1), generationThatReads(consumerProtocolType, "u"))
	w.pass(20_000)
	w.wantUnsubscribed(t, "after the last member has gone")
}

func TestAConsumerGroupHasUnsubscribedOnlyWhileItsMembersReadOtherTopics(t *testing.T) {
	w := newWorld()
	w.setTopic("u", 1)
	var last beatAnswer
	beat := func(regex string, owned assign.Tasks) {
		req := heartbeatOf(Consumer, "g", "a", last.epoch, []string{}, owned).(*kmsg.ConsumerGroupHeartbeatRequest)
		req.SubscribedTopicRegex = &regex
		last = answerOf(w.askAbout("g", req))
	}
	beat("t|u", nil)
	w.wantUnsubscribed(t, "with an expression that matches both")
	beat("u", last.tasks)
	w.commitAs("g", "a", last.epoch, "t", 1)
	beat("u", last.tasks)
	w.wantUnsubscribed(t, "after the last commit and the revocation", "t")
	w.elect()
	w.wantUnsubscribed(t, "after a failover", "t")
	w.commitAs("g", "a", last.epoch, "t", 2)
	w.wantUnsubscribed(t, "after a commit without a subscription")
	w.pass(50_000)
	w.wantUnsubscribed(t, "after the last member has gone")
}
