package broker

import (
	"strings"
	"testing"

	"gregor/internal/auth/acl"
	"gregor/internal/broker/authorize"
	"gregor/internal/metadata"
	"gregor/internal/network/server"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Each entry in the broker's API table must declare what the API changes, for the audit log.
// Building the table must panic if an entry does not.
func TestEachAPISaysWhatItChanges(t *testing.T) {
	b := new(Broker)
	defer func() {
		if text, _ := recover().(string); !strings.Contains(text, "what Heartbeat changes") {
			t.Errorf("a row without a kind of change: %q", text)
		}
	}()
	b.tableOf([]api{{API: server.API{Key: kmsg.Heartbeat, Serve: b.heartbeat}, needs: authorize.Everybody}})
}

// Every API needs an authorization rule. Building the API table panics if one is missing.
func TestEachAPIHasRule(t *testing.T) {
	b := new(Broker)
	b.tableOf(append(b.apis(), b.quorumAPIs()...))
	b.tableOf(new(ControllerListener).apis())
	defer func() {
		if text, _ := recover().(string); !strings.Contains(text, "Heartbeat") {
			t.Errorf("a row without a rule: %q", text)
		}
	}()
	b.tableOf([]api{{API: server.API{Key: kmsg.Heartbeat, Serve: b.heartbeat}}})
}

func TestDenialsAreLogged(t *testing.T) {
	tb := startBroker(t, map[string]string{"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"})
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group = "orders"
	c := tb.dial()
	for range 3 {
		if got := kit.Do[*kmsg.HeartbeatResponse](c.Conn, req).ErrorCode; got != kerr.GroupAuthorizationFailed.Code {
			t.Errorf("answered %v", kerr.ErrorForCode(got))
		}
	}
	line := ""
	for l := range strings.Lines(tb.logged.String()) {
		if strings.Contains(l, "msg=denied") {
			line += l
		}
	}
	if strings.Count(line, "\n") != 1 {
		t.Errorf("three denials of the same kind were logged as\n%s", line)
	}
	for _, want := range []string{
		"level=INFO", "principal=User:ANONYMOUS", "host=127.0.0.1", "operation=READ", "resource=Group:LITERAL:orders",
		"request=Heartbeat", `reason="no ACL fits"`,
	} {
		if !strings.Contains(line, want) {
			t.Errorf("the log does not say %s: %s", want, line)
		}
	}
}

// loaded returns an authorizer that is ready for use and has no ACLs.
func loaded(superUsers ...string) *acl.Authorizer {
	a := acl.New(superUsers, false)
	d := metadata.NewDelta(metadata.NewImage("cluster"))
	a.Publish(d, d.Image(0, 0))
	return a
}

// An Envelope is authorized for the broker that sends it, and the inner request for the original
// client.
func TestEnvelopeIsAuthorized(t *testing.T) {
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Version = 5
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic = "t"
	create.Topics = append(create.Topics, topic)
	e := kmsg.NewPtrEnvelopeRequest()
	e.RequestData = kmsg.NewRequestFormatter().AppendRequest(nil, create, 42)[4:]
	e.RequestPrincipal = []byte{0, 0, 5, 'U', 's', 'e', 'r', 4, 'a', 'n', 'n', 0, 0}
	e.ClientHostAddress = []byte{10, 1, 2, 3}

	for name, c := range map[string]struct {
		superUsers []string
		envelope   *kerr.Error
		// topics is the number of topics in the request that reaches the controller, or -1 if no
		// request does.
		topics int
	}{
		"neither":         {nil, kerr.ClusterAuthorizationFailed, -1},
		"only the client": {[]string{"User:ann"}, kerr.ClusterAuthorizationFailed, -1},
		"only the broker": {[]string{server.Anonymous}, nil, 0},
		"both":            {[]string{server.Anonymous, "User:ann"}, nil, 1},
	} {
		h := startAuthorizedController(t, loaded(c.superUsers...))
		resp := kit.Do[*kmsg.EnvelopeResponse](h.dial().Conn, e)
		if got := kerr.ErrorForCode(resp.ErrorCode); got != error(nil) && c.envelope == nil ||
			c.envelope != nil && resp.ErrorCode != c.envelope.Code {
			t.Errorf("%s: the Envelope is answered with %v", name, got)
		}
		asked := -1
		if _, reqs := h.ctl.received(); len(reqs) > 0 {
			asked = len(reqs[0].(*kmsg.CreateTopicsRequest).Topics)
		}
		if asked != c.topics {
			t.Errorf("%s: the controller was asked for %d topics, want %d", name, asked, c.topics)
		}
		if c.topics != 0 {
			continue
		}
		inner := kmsg.NewPtrCreateTopicsResponse()
		inner.Version = 5
		if err := inner.ReadFrom(resp.ResponseData[5:]); err != nil || len(inner.Topics) != 1 ||
			inner.Topics[0].ErrorCode != kerr.TopicAuthorizationFailed.Code {
			t.Errorf("%s: the client is told %+v, %v", name, inner, err)
		}
	}
}

// The requests that only gregor nodes send to each other require ClusterAction. Without that
// permission the connection is closed, because their responses have no error code.
func TestPrivateRequestsAreAuthorized(t *testing.T) {
	h := startAuthorizedController(t, loaded())
	c := h.dial()
	c.Send(&secretRequest{text: "hello"})
	c.Ended()
	h = startAuthorizedController(t, loaded(server.Anonymous))
	if got := kit.Do[*secretResponse](h.dial().Conn, &secretRequest{text: "hello"}).text; got != "got hello" {
		t.Errorf("answered %q", got)
	}
}

// Produce is authorized by the name of the topic that receives the records, even if the
// connection's cache or the image is stale.
func TestProduceByIDNeedsThePermissionOfTheTopic(t *testing.T) {
	tb := startBroker(t, map[string]string{"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"})
	d := metadata.NewDelta(metadata.NewImage("cluster"))
	err := d.Apply(&metadata.AccessControlEntryRecord{ResourceType: int8(topics), ResourceName: "open", Principal: "User:*", Host: "*",
		PatternType: int8(kmsg.ACLResourcePatternTypeLiteral), Operation: int8(toWrite), PermissionType: int8(kmsg.ACLPermissionTypeAllow)})
	if err != nil {
		t.Fatal(err)
	}
	tb.b.authorizer.Publish(d, d.Image(1, 0))
	c := tb.dial()
	write := func(what, idOf string, want int16) {
		t.Helper()
		if got := c.produce(13, idOf, 0, 1, batch("a")).ErrorCode; got != want {
			t.Errorf("a write to %s gets error %d, want %d", what, got, want)
		}
	}
	tb.createTopic("open", 1)
	write("the allowed topic", "open", 0)

	id := topicID("open")
	tb.publish(&metadata.RemoveTopicRecord{TopicID: id})
	tb.publish(&metadata.TopicRecord{Name: "restored", TopicID: id},
		&metadata.PartitionRecord{TopicID: id, Replicas: []int32{testNode}, ISR: []int32{testNode}, Leader: testNode})
	write("another topic with its id", "open", kerr.TopicAuthorizationFailed.Code)

	before := tb.b.image()
	tb.createTopic("new", 1)
	tb.mu.Lock()
	tb.image = before
	tb.mu.Unlock()
	write("a topic that only the replicas know", "new", kerr.TopicAuthorizationFailed.Code)
}
