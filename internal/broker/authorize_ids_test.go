package broker

import (
	"fmt"
	"reflect"
	"testing"

	"gregor/internal/broker/authorize"
	"gregor/internal/coordinator/group"
	"gregor/internal/network/server"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// otherName is a fake node that resolves every topic id to the same topic name.
type otherName struct {
	authorize.Node
	name string
}

func (n otherName) TopicName(bool, string, [16]byte) string { return n.name }

// A request that names a topic by id is authorized for the topic's name. Before the handler runs,
// the topic may be created, or restored under another name. The handler must serve it only under
// the name that was authorized.
func TestOffsetsAreServedOnlyForTheAuthorizedName(t *testing.T) {
	id := topicID(guardedName)
	requests := []kmsg.Request{
		&kmsg.OffsetCommitRequest{Version: 10, Group: "open", Topics: []kmsg.OffsetCommitRequestTopic{
			{TopicID: id, Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)},
		}},
		&kmsg.TxnOffsetCommitRequest{Version: 6, Group: "open", TransactionalID: "open", Topics: []kmsg.TxnOffsetCommitRequestTopic{
			{TopicID: id, Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, 1)},
		}},
		&kmsg.OffsetFetchRequest{Version: 10, Groups: []kmsg.OffsetFetchRequestGroup{
			{Group: "open", Topics: []kmsg.OffsetFetchRequestGroupTopic{{TopicID: id, Partitions: []int32{0}}}},
		}},
	}
	for _, earlier := range []string{"", "open", guardedName} {
		t.Run(fmt.Sprintf("the rule sees %q", earlier), func(t *testing.T) {
			tb := startGuardedBroker(t)
			for _, kind := range []kmsg.ACLResourceType{groups, transactionals, topics} {
				addACLs(t, tb.b.authorizer, allowACL(server.Anonymous, kmsg.ACLOperationAll, kind, "open"))
			}
			if earlier == guardedName {
				addACLs(t, tb.b.authorizer, allowACL(server.Anonymous, toRead, topics, guardedName))
			}
			for _, req := range requests {
				rule := tb.b.rules[req.Key()]
				tb.b.rules[req.Key()] = func(c *caller, req kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
					c.Node = otherName{c.Node, earlier}
					return rule(c, req)
				}
			}
			tb.b.groups = group.NewService(group.Options{})
			t.Cleanup(tb.b.groups.Close)
			tb.b.groups.SetPartitions(1)
			tb.b.groups.Elected(0, 1, &nullLog{})
			c := tb.dial()
			kit.Until(t, "the coordinator has loaded", func() bool {
				return kit.Do[*kmsg.ListGroupsResponse](c.Conn, kmsg.NewPtrListGroupsRequest()).ErrorCode == 0
			})
			for _, req := range requests {
				resp := kit.Do[kmsg.Response](c.Conn, req)
				if want := earlier != guardedName; refusesAll(reflect.ValueOf(resp), kerr.UnknownTopicID) != want {
					t.Errorf("%T is answered with %+v; want UNKNOWN_TOPIC_ID: %v", req, resp, want)
				}
			}
		})
	}
}

// An OffsetFetch for all topics must omit those that the client may not describe. The check must
// use the topic names stored with the offsets, and not look up the topic ids. During the request, a
// topic may be deleted, or restored under another name.
func TestAllOffsetsAreFilteredByTheirStoredName(t *testing.T) {
	tb := startGuardedBroker(t)
	for _, kind := range []kmsg.ACLResourceType{groups, topics} {
		addACLs(t, tb.b.authorizer, allowACL(server.Anonymous, toDescribe, kind, "open"))
	}
	c := callerNamed(tb, server.Anonymous, kmsg.OffsetFetch)
	c.Node = otherName{c.Node, "open"}
	_, amend := authorize.OnOffsets(c, &kmsg.OffsetFetchRequest{Version: 10, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "open"}}})
	stored := []kmsg.OffsetFetchResponseGroupTopic{{Topic: guardedName}, {Topic: "open"}}
	resp := &kmsg.OffsetFetchResponse{Groups: []kmsg.OffsetFetchResponseGroup{{Topics: stored}}}
	amend(resp)
	if got := resp.Groups[0].Topics; len(got) != 1 || got[0].Topic != "open" {
		t.Errorf("OffsetFetch has %+v, want only open", got)
	}
}
