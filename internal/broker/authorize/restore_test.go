package authorize

import (
	"testing"

	"gregor/internal/auth/acl"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyWhoMayAlterTheClusterChoosesTheIDOrTheRemoteNameOfANewTopic(t *testing.T) {
	for op, want := range map[kmsg.ACLOperation]int{toDescribe: 1, toAlter: 3} {
		delta := metadata.NewDelta(metadata.NewImage("cluster"))
		for _, granted := range []kmsg.ACLOperation{toCreate, op} {
			err := delta.Apply(&metadata.AccessControlEntryRecord{
				ID: ident.NewUUID(), ResourceType: int8(kmsg.ACLResourceTypeCluster), ResourceName: acl.ClusterName,
				PatternType: int8(kmsg.ACLResourcePatternTypeLiteral), Principal: "User:ann", Host: "*",
				Operation: int8(granted), PermissionType: int8(kmsg.ACLPermissionTypeAllow),
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		authorizer := acl.New(nil, false)
		authorizer.Publish(delta, delta.Image(0, 0))
		req := &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{
			{Topic: "restored", Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: metadata.RestoreKey}}},
			{Topic: "renamed", Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: metadata.RemoteNameKey}}},
			{Topic: "new"},
		}}
		_, finish := OnNewTopics(&Caller{Node: silentNode{}, Authorizer: authorizer, Client: acl.Client{Principal: "User:ann"}}, req)
		resp := &kmsg.CreateTopicsResponse{}
		finish(resp)
		if len(req.Topics) != want || len(resp.Topics) != 3-want {
			t.Errorf("with Create and %v, %d topics pass and %d are refused; want %d to pass", op, len(req.Topics), len(resp.Topics), want)
		}
	}
}
