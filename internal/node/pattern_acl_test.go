package node

import (
	"fmt"
	"slices"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A member that subscribes with a regular expression is not assigned the topics that it may not
// describe.
func TestPatternLeavesOutDeniedTopics(t *testing.T) {
	n := run(t, t.TempDir(), "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"allow.everyone.if.no.acl.found=true")
	c, ctx := kit.Client(t, n.Addr("")), kit.Context(t)
	admin := kadm.NewClient(c)
	created, err := admin.CreateTopics(ctx, 1, 1, nil, "t-open", "t-secret")
	if err != nil || created.Error() != nil {
		t.Fatalf("cannot create the topics: %v, %v", err, created.Error())
	}
	deny := kadm.NewACLs().Topics("t-secret").ResourcePatternType(kadm.ACLPatternLiteral).Deny("User:*").DenyHosts("*").
		Operations(kadm.OpAll)
	if results, err := admin.CreateACLs(ctx, deny); err != nil || results[0].Err != nil {
		t.Fatalf("cannot create the ACL: %v, %+v", err, results)
	}
	join := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	join.Group, join.MemberID, join.RebalanceTimeoutMillis = "g", "member", 60_000
	join.SubscribedTopicRegex, join.Topics = new("t-.*"), []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	var assigned []kadm.TopicID
	kit.Eventually(t, func() error {
		resp, err := join.RequestWith(ctx, c)
		if err != nil {
			return err
		}
		if resp.Assignment == nil || len(resp.Assignment.Topics) == 0 {
			return fmt.Errorf("the member has no assignment, and error %v", kerr.ErrorForCode(resp.ErrorCode))
		}
		for _, topic := range resp.Assignment.Topics {
			assigned = append(assigned, topic.TopicID)
		}
		return nil
	})
	if want := []kadm.TopicID{created["t-open"].ID}; !slices.Equal(assigned, want) {
		t.Errorf("the member is assigned the topics %v, want only %v, which is t-open", assigned, want)
	}
}
