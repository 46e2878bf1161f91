package broker

import (
	"net/netip"
	"testing"

	"gregor/internal/auth/acl"
	"gregor/internal/metadata"
	"gregor/internal/server"
)

// Whatever a client without any permission asks for, a refusal has an error code in each place where its API has one.
func TestRefusalHasErrors(t *testing.T) {
	b := new(Broker)
	b.image = func() *metadata.Image { return metadata.NewImage("c") }
	b.authorizer = acl.New(nil, false)
	b.fillIn()
	b.server = server.New(server.Options{Config: startBroker(t, nil).live, APIs: server.NewTable()})
	t.Cleanup(func() { _ = b.server.Close(t.Context()) })
	for _, row := range append(b.apis(), append(b.quorumAPIs(), new(controlPlane).apis()...)...) {
		for v := row.Min; v <= row.Max; v++ {
			req := row.Key.Request()
			req.SetVersion(v)
			c := caller{&b.node, acl.Client{Principal: "User:ann", Addr: netip.MustParseAddr("10.0.0.1")}, "/10.0.0.1", int16(row.Key)}
			refusal, amend := row.needs(&c, req)
			if amend != nil {
				amend(req.ResponseKind()) // must take an answer that says nothing
			}
			if refusal == nil {
				continue
			}
			refusal.SetVersion(v)
			again := req.ResponseKind()
			again.SetVersion(v)
			if err := again.ReadFrom(refusal.AppendTo(nil)); err != nil {
				t.Errorf("%s version %d: %v", row.Key.Name(), v, err)
			}
		}
	}
}
