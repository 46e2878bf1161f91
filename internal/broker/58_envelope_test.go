package broker

import (
	"testing"

	"gregor/internal/auth/acl"
	"gregor/internal/network/server"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// For a forwarded request, an ACL's host must match the original client, and not the broker that
// sends the Envelope.
func TestEnvelopeIsJudgedByTheHostOfItsClient(t *testing.T) {
	const clientHost, brokerHost = "10.1.2.3", "127.0.0.1"
	e := kmsg.NewPtrEnvelopeRequest()
	create := &kmsg.CreateTopicsRequest{Version: 5, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "t"}}}
	e.RequestData = kmsg.NewRequestFormatter().AppendRequest(nil, create, 42)[4:]
	e.RequestPrincipal = []byte{0, 0, 5, 'U', 's', 'e', 'r', 4, 'a', 'n', 'n', 0, 0}
	e.ClientHostAddress = []byte{10, 1, 2, 3}
	for host, want := range map[string]int{clientHost: 1, brokerHost: 0} {
		authorizer := acl.New([]string{server.Anonymous}, false)
		fromHost := allowACL("User:ann", toCreate, topics, "t")
		fromHost.Host = host
		addACLs(t, authorizer, fromHost)
		h := startAuthorizedController(t, authorizer)
		kit.Do[*kmsg.EnvelopeResponse](h.dial().Conn, e)
		got := 0
		_, reqs := h.ctl.received()
		for _, req := range reqs {
			got += len(req.(*kmsg.CreateTopicsRequest).Topics)
		}
		if got != want {
			t.Errorf("with an ACL for host %s the controller is asked to create %d topics, want %d", host, got, want)
		}
	}
}
