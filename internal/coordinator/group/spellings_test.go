package group

import (
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
)

// Two names in Latin-1, and the text of both.
const latin1, otherLatin1, textOfBoth = "z\xe4hler", "z\xf6hler", "z\uFFFDhler"

// askAbout submits a request about one group, as the Service does.
func (w *world) askAbout(id string, req kmsg.Request) kmsg.Response {
	w.token++
	w.decide(Event{Caller: Caller{Version: 9}, Request: req, Group: id})
	return w.answered[w.token]
}

func (w *world) commitAs(id, member string, generation int32, topic string, at int64) {
	w.askAbout(id, &kmsg.OffsetCommitRequest{
		Group: id, MemberID: member, Generation: generation,
		Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: topic, TopicID: idOf(topic), Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: at}}},
		},
	})
}

func (w *world) wantOffsets(t *testing.T, want map[string]int64) {
	t.Helper()
	for id, at := range want {
		topics := []kmsg.OffsetFetchRequestGroupTopic{{Topic: "t", Partitions: []int32{0}}}
		req := &kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{{Group: id, MemberEpoch: -1, Topics: topics}}}
		g := w.answered[w.ask(Caller{}, req)].(*kmsg.OffsetFetchResponse).Groups[0]
		if got := g.Topics[0].Partitions[0].Offset; g.Group != id || got != at {
			t.Errorf("asked for %q, got the offset %d of %q, want %d", id, got, g.Group, at)
		}
	}
}

func (w *world) wantListed(t *testing.T, want ...string) {
	t.Helper()
	if got := slices.Sorted(maps.Keys(w.typesOfGroups())); !slices.Equal(got, want) {
		t.Errorf("got the groups %q, want %q", got, want)
	}
}

func storedOffset(id string, at int64) coordinator.Record {
	return offsetRecord(id, "t", 0, &offset{at: at, expiresMs: -1, committedMs: 1_000_000, topicID: idOf("t")})
}

func TestANewGroupIsStoredUnderItsText(t *testing.T) {
	w := newWorld()
	w.commitAs(latin1, "", -1, "t", 5)
	w.wantOffsets(t, map[string]int64{latin1: 5, otherLatin1: 5, textOfBoth: 5})
	if got, want := w.log[0].Key, offsetKey(textOfBoth, "t", 0); !slices.Equal(got, want) {
		t.Errorf("got the key %q, want %q", got, want)
	}
}

func TestAGroupThatIsStoredUnderBytesKeepsItsKeys(t *testing.T) {
	for _, id := range []string{latin1, textOfBoth} {
		w := worldFrom(storedOffset(latin1, 5))
		w.wantListed(t, textOfBoth)
		w.wantOffsets(t, map[string]int64{id: 5, otherLatin1: -1})
		w.commitAs(id, "", -1, "t", 6)
		w.elect()
		w.wantOffsets(t, map[string]int64{latin1: 6, textOfBoth: 6})

		w.ask(Caller{}, &kmsg.DeleteGroupsRequest{Groups: []string{id}})
		compacted := map[string]coordinator.Record{}
		for _, r := range w.log {
			put(compacted, string(r.Key), r, r.Value == nil)
		}
		if len(compacted) > 0 {
			t.Errorf("after the deletion as %q, compaction keeps %q, want nothing", id, slices.Collect(maps.Keys(compacted)))
		}
	}
}

func TestStoredGroupsWithTheSameTextStayApart(t *testing.T) {
	w := worldFrom(storedOffset(otherLatin1, 2), storedOffset(latin1, 1))
	w.commitAs(otherLatin1, "", -1, "t", 3)
	w.wantOffsets(t, map[string]int64{latin1: 1, otherLatin1: 3, textOfBoth: 1})
	w.wantListed(t, textOfBoth, otherLatin1)

	w = worldFrom(storedOffset(latin1, 1), storedOffset(textOfBoth, 2))
	w.wantOffsets(t, map[string]int64{latin1: 1, textOfBoth: 2})
}

func TestEveryTypeOfGroupIsJoinedUnderItsStoredID(t *testing.T) {
	for _, kind := range []Kind{Consumer, Share, Streams} {
		w := newWorld()
		w.ask(Caller{}, heartbeatOf(kind, latin1, "a", joinEpoch, []string{"t"}, nil)) // This stores the bytes.
		w.elect()
		w.askAbout(textOfBoth, heartbeatOf(kind, textOfBoth, "b", joinEpoch, []string{"t"}, nil))
		if got := len(w.m.epochGroups[latin1].members); got != 2 {
			t.Errorf("the %s group has %d members, want 2", kind, got)
		}
	}
}

func TestAStoredMemberIsKnownByItsText(t *testing.T) {
	l := newLive(1)
	l.protocolType, l.protocol, l.generation = consumerProtocolType, new("range"), 1
	l.add(&member{id: latin1 + "-1", instanceID: new(latin1), sessionTimeoutMs: 10_000, protocols: []protocol{{name: "range"}}})
	w := worldFrom(groupRecord("g", l))
	req := &kmsg.HeartbeatRequest{Group: "g", Generation: 1, MemberID: textOfBoth + "-1", InstanceID: new(textOfBoth)}
	if code := w.askAbout("g", req).(*kmsg.HeartbeatResponse).ErrorCode; code != 0 {
		t.Errorf("the heartbeat got %s, want no error", errorName(code))
	}
}
