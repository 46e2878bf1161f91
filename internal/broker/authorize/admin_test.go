package authorize

import (
	"testing"

	"gregor/internal/auth/acl"
	"gregor/internal/metadata"
	"gregor/internal/metadata/trash"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A broker cannot authorize the deletion of a topic id that it does not know. It must not forward
// the request, because the controller may already know the topic and would delete it.
func TestDeletionByAnUnknownIDDoesNotReachTheController(t *testing.T) {
	c := annAfter(metadata.NewDelta(metadata.NewImage("cluster")))
	id := ident.NewUUID()
	req := &kmsg.DeleteTopicsRequest{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}}

	_, amend := OnDeletedTopics(c, req)
	if len(req.Topics) != 0 {
		t.Fatalf("a client without ACLs may ask the controller to delete %v, want no topic", req.Topics)
	}
	var resp kmsg.DeleteTopicsResponse
	amend(&resp)
	if len(resp.Topics) != 1 || resp.Topics[0].TopicID != id || resp.Topics[0].ErrorCode != kerr.UnknownTopicID.Code {
		t.Errorf("the response has %+v, want UNKNOWN_TOPIC_ID for %v", resp.Topics, id)
	}
}

func TestDeletionByIDIsLimitedToTheAuthorizedName(t *testing.T) {
	id := ident.NewUUID()
	delta := metadata.NewDelta(metadata.NewImage("cluster"))
	for _, r := range []metadata.Record{
		&metadata.TopicRecord{Name: "orders", TopicID: id},
		&metadata.AccessControlEntryRecord{
			ID: ident.NewUUID(), ResourceType: int8(topics), ResourceName: "orders", PatternType: int8(kmsg.ACLResourcePatternTypeLiteral),
			Principal: "User:ann", Host: "*", Operation: int8(toDelete), PermissionType: int8(kmsg.ACLPermissionTypeAllow),
		},
	} {
		if err := delta.Apply(r); err != nil {
			t.Fatal(err)
		}
	}
	req := &kmsg.DeleteTopicsRequest{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}}
	// A deletion by topic id can carry the name that the topic must have. The client sets a name
	// for which it has no permission. The broker must replace it with the name that it has
	// authorized.
	trash.RequireName(&req.Topics[0], "evidence")

	OnDeletedTopics(annAfter(delta), req)
	if len(req.Topics) != 1 || !trash.AllowsName(&req.Topics[0], "orders") || trash.AllowsName(&req.Topics[0], "evidence") {
		t.Errorf("the controller gets %+v, want a deletion that requires the name orders", req.Topics)
	}
}

// annAfter returns the caller User:ann on a node that has applied delta.
func annAfter(delta *metadata.Delta) *Caller {
	image := delta.Image(0, 0)
	authorizer := acl.New(nil, false)
	authorizer.Publish(delta, image)
	return &Caller{Node: silentNode{image: image}, Authorizer: authorizer, Client: acl.Client{Principal: "User:ann"}}
}
