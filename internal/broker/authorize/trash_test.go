package authorize

import (
	"context"
	"errors"
	"testing"

	"gregor/internal/auth/acl"
	"gregor/internal/metadata"
	"gregor/internal/metadata/trash"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// guardedController is a fake controller for CreateTopics and DeleteTopics. It applies the
// authorization rules, and accepts every topic that passes them.
type guardedController struct{ caller *Caller }

func (g guardedController) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp := req.ResponseKind()
	var amend func(kmsg.Response)
	if create, ok := req.(*kmsg.CreateTopicsRequest); ok {
		_, amend = OnNewTopics(g.caller, req)
		resp.(*kmsg.CreateTopicsResponse).Topics = make([]kmsg.CreateTopicsResponseTopic, len(create.Topics))
	} else {
		_, amend = OnDeletedTopics(g.caller, req)
	}
	if amend != nil {
		amend(resp)
	}
	return resp, nil
}

func TestRestoringAndEmptyingNeedAlterOnTheClusterAndNothingElse(t *testing.T) {
	for op, want := range map[kmsg.ACLOperation]error{
		toCreate: kerr.ClusterAuthorizationFailed, toDelete: kerr.ClusterAuthorizationFailed, toAlter: nil,
	} {
		delta := metadata.NewDelta(metadata.NewImage("cluster"))
		err := delta.Apply(&metadata.AccessControlEntryRecord{
			ID: ident.NewUUID(), ResourceType: int8(kmsg.ACLResourceTypeCluster), ResourceName: acl.ClusterName,
			PatternType: int8(kmsg.ACLResourcePatternTypeLiteral), Principal: "User:ann", Host: "*",
			Operation: int8(op), PermissionType: int8(kmsg.ACLPermissionTypeAllow),
		})
		if err != nil {
			t.Fatal(err)
		}
		authorizer := acl.New(nil, false)
		authorizer.Publish(delta, delta.Image(0, 0))
		to := guardedController{&Caller{Node: silentNode{}, Authorizer: authorizer, Client: acl.Client{Principal: "User:ann"}}}
		restored, emptied := trash.Restore(t.Context(), to, trash.Request{Name: "t"}), trash.Empty(t.Context(), to, metadata.UUID{1})
		if !errors.Is(restored, want) || !errors.Is(emptied, want) {
			t.Errorf("with %v a restore gives %v and emptying gives %v, want %v", op, restored, emptied, want)
		}
	}
}
