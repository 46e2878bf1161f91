package broker

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/network/refusal"
	"gregor/internal/network/server"
	"gregor/internal/storage/replica"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// expectRefusals compares the reasons and resources in an answer with a sorted list.
func expectRefusals(t *testing.T, answer refusal.Answer, want ...string) {
	t.Helper()
	var got []string
	for _, r := range answer.Rows {
		got = append(got, strings.TrimSpace(fmt.Sprint(r.Reason, " ", r.Resource.Name)))
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("got the refusals %q, want %q", got, want)
	}
}

func (c *client) refusals() refusal.Answer {
	return kit.MustGet(refusal.AnswerIn(kit.Do[*kmsg.DescribeClusterResponse](c.Conn, refusal.Ask()), time.Now()))
}

func TestRefusedBatchesAreListedByTheirReason(t *testing.T) {
	tb, _ := startValidating(t)
	c := tb.dial()
	c.produce(9, "t", 0, 1, batch("fine"))
	expectRefusals(t, c.refusals())
	c.produce(13, "t", 0, 1, batch("garbage"))
	c.produce(9, "t", 0, 1, batch("cut")[:20])
	c.produce(9, "t", 0, 1, batch(strings.Repeat("x", 2<<20)))
	c.produce(9, "typo", 0, 1, batch("fine"))
	expectRefusals(t, c.refusals(), "invalid_record t", "schema t", "too_large t", "unknown_topic typo")
}

func TestAMissingTopicIsListedUntilItExists(t *testing.T) {
	tb := startBroker(t, nil)
	c := tb.dial()
	c.Ask(9, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("soon")}}})
	expectRefusals(t, c.refusals(), "unknown_topic soon")
	tb.createTopic("soon", 1)
	expectRefusals(t, c.refusals())
}

func TestABusyCoordinatorIsNoLackOfReplicas(t *testing.T) {
	busy := notVerified(errors.Join(replica.ErrNotVerified, kerr.ConcurrentTransactions), 12)
	for err, want := range map[error]refusal.Reason{
		busy: refusal.Unavailable, replica.ErrNotLeader: refusal.Unavailable, replica.ErrNotEnoughReplicas: refusal.TooFewReplicas,
	} {
		if got := reasonOf(err); got != want {
			t.Errorf("%v: got the reason %s, want %s", err, got, want)
		}
	}
}

func TestUsersSeeOnlyTheRefusalsThatTheACLsAllow(t *testing.T) {
	tb := startBroker(t, map[string]string{
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:admin",
	})
	allow := func(user string, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) {
		tb.publish(&metadata.AccessControlEntryRecord{
			ID: topicID(name), ResourceType: int8(kind), ResourceName: name, PatternType: int8(kmsg.ACLResourcePatternTypeLiteral),
			Principal: user, Host: "*", Operation: int8(op), PermissionType: int8(kmsg.ACLPermissionTypeAllow),
		})
	}
	allow("User:*", toDescribe, topics, "open")
	allow("User:operator", toDescribeConfigs, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	tb.dial().produce(9, "open", 0, 1, batch("denied"))
	for _, key := range []refusal.Key{
		{Reason: refusal.TooLarge, User: "User:alice", Resource: refusal.Topic("open")},
		{Reason: refusal.Denied, User: "User:alice", Resource: refusal.Topic("secret")},
		{Reason: refusal.LoginFailed, User: "User:alice"},
	} {
		tb.b.server.Refusals().Note(refusal.Event{Key: key}, time.Now())
	}
	seenBy := func(user string) refusal.Answer { return tb.b.refusalsFor(tb.b.callerAt(user, "/127.0.0.1", 0)) }
	expectRefusals(t, seenBy("User:admin"), "denied open", "denied secret", "login_failed", "too_large open")
	expectRefusals(t, seenBy("User:operator"), "denied open", "login_failed", "too_large open")
	expectRefusals(t, seenBy("User:alice"), "too_large open")
	expectRefusals(t, seenBy("User:bob"))
	expectRefusals(t, seenBy(server.Anonymous))
}

func TestADeniedIdempotentProducerIsToldToGetWriteOnATopic(t *testing.T) {
	tb := startBroker(t, map[string]string{"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"})
	tb.publish()
	tb.b.callerAt("User:alice", "/127.0.0.1", int16(kmsg.InitProducerID)).MayCluster(kmsg.ACLOperationIdempotentWrite)
	const want = "The user lacks the permission WRITE on any topic for InitProducerID."
	if rows := tb.b.server.Refusals().Rows(time.Now()); len(rows) != 1 || rows[0].Message != want {
		t.Errorf("got %v, want one row with the message %q", rows, want)
	}
}
