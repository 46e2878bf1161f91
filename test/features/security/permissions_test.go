package security

import (
	"fmt"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestDescribeClusterAtAControllerNeedsAlter(t *testing.T) {
	t.Parallel()
	b := withUsers("ann").start(t)
	b.allow("ann", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	ann := b.as("CONTROLLER", "ann")
	req := &kmsg.DescribeClusterRequest{Version: 1, EndpointType: 2}
	denied := kit.Do[*kmsg.DescribeClusterResponse](ann, req)
	if denied.ErrorCode != kerr.ClusterAuthorizationFailed.Code || denied.ClusterID != "" || len(denied.Brokers) > 0 {
		t.Errorf("with Describe: %+v", denied)
	}
	b.allow("ann", kmsg.ACLOperationAlter, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	kit.Eventually(t, func() error { return errorOf(kit.Do[*kmsg.DescribeClusterResponse](ann, req).ErrorCode, nil) })
}

func TestWhoRequestsATokenSeesIt(t *testing.T) {
	t.Parallel()
	b := withUsers("ann", "bob").with("delegation.token.secret.key=key").start(t)
	b.allow("ann", kmsg.ACLOperationCreateTokens, kmsg.ACLResourceTypeUser, "User:job")
	ann := b.as("CLIENTS", "ann")
	create := &kmsg.CreateDelegationTokenRequest{
		Version: 3, OwnerPrincipalType: new("User"), OwnerPrincipalName: new("job"), MaxLifetimeMillis: -1,
	}
	kit.Eventually(t, func() error { return errorOf(kit.Do[*kmsg.CreateDelegationTokenResponse](ann, create).ErrorCode, nil) })
	tokens := func(c *kit.Conn, owners ...kmsg.DescribeDelegationTokenRequestOwner) int {
		return len(kit.Do[*kmsg.DescribeDelegationTokenResponse](c,
			&kmsg.DescribeDelegationTokenRequest{Version: 3, Owners: owners}).TokenDetails)
	}
	kit.Until(t, "ann sees the token", func() bool { return tokens(ann) == 1 })
	if n := tokens(ann, kmsg.DescribeDelegationTokenRequestOwner{PrincipalType: "User", PrincipalName: "ann"}); n != 1 {
		t.Errorf("ann finds %d tokens under her own name", n)
	}
	if n := tokens(b.as("CLIENTS", "bob")); n != 0 {
		t.Errorf("bob sees %d tokens", n)
	}
}

func TestAPermittedNameDoesNotDeleteTheTopicOfAnID(t *testing.T) {
	t.Parallel()
	b := withUsers("ann").start(t)
	id := b.createTopic("secret")
	b.allow("ann", kmsg.ACLOperationDelete, kmsg.ACLResourceTypeTopic, "own")
	ann := b.as("CLIENTS", "ann")
	remove := func(topic kmsg.DeleteTopicsRequestTopic) error {
		req := &kmsg.DeleteTopicsRequest{Version: 6, TimeoutMillis: 60_000, Topics: []kmsg.DeleteTopicsRequestTopic{topic}}
		return errorOf(kit.Do[*kmsg.DeleteTopicsResponse](ann, req).Topics[0].ErrorCode, nil)
	}
	kit.Eventually(t, func() error {
		if err := remove(kmsg.DeleteTopicsRequestTopic{Topic: new("own")}); err != kerr.UnknownTopicOrPartition {
			return fmt.Errorf("the permission is not in force: %v", err)
		}
		return nil
	})
	if remove(kmsg.DeleteTopicsRequestTopic{Topic: new("own"), TopicID: id}) == nil {
		t.Error("the request succeeds")
	}
	req := &kmsg.DeleteTopicsRequest{Version: 6, TimeoutMillis: 60_000, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}}
	if err := errorOf(kit.Do[*kmsg.DeleteTopicsResponse](b.admin(), req).Topics[0].ErrorCode, nil); err != nil {
		t.Errorf("the topic is gone before a super user deletes it: %v", err)
	}
}
