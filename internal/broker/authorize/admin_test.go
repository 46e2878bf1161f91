package authorize

import (
	"testing"

	"gregor/internal/auth/acl"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The controller may know a topic that the image of its own broker still lacks.
func TestDeletionByAnUnknownIDDoesNotReachTheController(t *testing.T) {
	delta := metadata.NewDelta(metadata.NewImage("cluster"))
	image := delta.Image(0, 0)
	authorizer := acl.New(nil, false)
	authorizer.Publish(delta, image)
	c := &Caller{Node: silentNode{image: image}, Authorizer: authorizer, Client: acl.Client{Principal: "User:ann"}}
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
