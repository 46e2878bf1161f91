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
	"gregor/internal/protocol/ident"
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
	c.Ask(9, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("soon")}, {Topic: new(ident.ProbeTopic)}}})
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

// refusingBroker has an authorizer. The user admin is a super user, and the user operator may see
// the refusals of others.
type refusingBroker struct{ *testBroker }

func startRefusingBroker(t *testing.T) refusingBroker {
	tb := refusingBroker{startBroker(t, map[string]string{
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:admin",
	})}
	tb.addACL(kmsg.ACLPermissionTypeAllow, "User:operator", toDescribeConfigs, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	return tb
}

func (tb refusingBroker) addACL(p kmsg.ACLPermissionType, user string, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) {
	tb.publish(&metadata.AccessControlEntryRecord{
		ID: topicID(name), ResourceType: int8(kind), ResourceName: name, PatternType: int8(kmsg.ACLResourcePatternTypeLiteral),
		Principal: user, Host: "*", Operation: int8(op), PermissionType: int8(p),
	})
}

func (tb refusingBroker) note(key refusal.Key) {
	tb.b.server.Refusals().Note(refusal.Event{Key: key}, time.Now())
}

func (tb refusingBroker) seenBy(user string) refusal.Answer {
	return tb.b.refusalsFor(tb.b.callerAt(user, "/127.0.0.1", 0))
}

func TestUsersSeeOnlyTheRefusalsThatTheACLsAllow(t *testing.T) {
	tb := startRefusingBroker(t)
	tb.addACL(kmsg.ACLPermissionTypeAllow, "User:*", toDescribe, topics, "open")
	tb.dial().produce(9, "open", 0, 1, batch("denied"))
	for _, key := range []refusal.Key{
		{Reason: refusal.TooLarge, User: "User:alice", Resource: refusal.Topic("open")},
		{Reason: refusal.Denied, User: "User:alice", Resource: refusal.Topic("secret")},
		{Reason: refusal.LoginFailed, User: "User:alice"},
	} {
		tb.note(key)
	}
	expectRefusals(t, tb.seenBy("User:admin"), "denied open", "denied secret", "login_failed", "too_large open")
	expectRefusals(t, tb.seenBy("User:operator"), "denied open", "login_failed", "too_large open")
	expectRefusals(t, tb.seenBy("User:alice"), "too_large open")
	expectRefusals(t, tb.seenBy("User:bob"))
	expectRefusals(t, tb.seenBy(server.Anonymous))
}

func TestANameThatTheTableHasChangedShowsItsRefusalToNobodyElse(t *testing.T) {
	tb := startRefusingBroker(t)
	const groups = kmsg.ACLResourceTypeGroup
	tb.addACL(kmsg.ACLPermissionTypeAllow, "User:*", toDescribe, groups, "*")
	long := strings.Repeat("g", 300)
	for _, name := range []string{long, "with\ttab"} {
		tb.addACL(kmsg.ACLPermissionTypeDeny, "User:operator", toDescribe, groups, name)
		tb.note(refusal.Key{Reason: refusal.Denied, User: "User:alice", Resource: refusal.Resource{Type: groups, Name: name}})
	}
	tb.note(refusal.Key{Reason: refusal.TooLarge, User: "User:with\ttab"})
	expectRefusals(t, tb.seenBy("User:admin"), "denied "+long[:255]+"...", "denied with\ufffdtab", "too_large")
	expectRefusals(t, tb.seenBy("User:operator"), "too_large")
	expectRefusals(t, tb.seenBy("User:with\ufffdtab"))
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
