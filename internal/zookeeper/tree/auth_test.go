package tree

import (
	"testing"
	"time"

	"gregor/internal/zookeeper/proto"
)

// Authenticate must not modify the slice of identities that it is given, because requests in flight
// still use that slice.
func TestAuthenticateKeepsTheOldIDs(t *testing.T) {
	var o Options
	before := append(make([]proto.ID, 0, 8), IPID("::1"))
	ann, _ := o.Authenticate(before, &proto.AuthRequest{Scheme: "digest", Auth: []byte("ann:pw")})
	bob, _ := o.Authenticate(before, &proto.AuthRequest{Scheme: "digest", Auth: []byte("bob:pw")})
	if len(ann) != 2 || len(bob) != 2 || ann[1] == bob[1] {
		t.Error(ann, bob)
	}
	if again, _ := o.Authenticate(ann, &proto.AuthRequest{Scheme: "digest", Auth: []byte("ann:pw")}); len(again) != 2 {
		t.Error(again)
	}
}

func TestDigestMatchesZooKeepersExample(t *testing.T) {
	if got := Digest("super:super"); got != "super:gG7s8t3oDEtIqF6DM9LlI/R+9Ss=" {
		t.Error(got)
	}
}

func TestIPExpressionsMatchAddresses(t *testing.T) {
	for _, c := range []struct {
		expr, addr string
		valid, in  bool
	}{
		{"10.1.2.3", "10.1.2.3", true, true},
		{"10.1.2.3", "10.1.2.4", true, false},
		{"10.1.2.3/32", "10.1.2.3", true, true},
		{"10.1.2.0/23", "10.1.3.255", true, true},
		{"10.1.2.0/23", "10.1.4.0", true, false},
		{"10.1.2.9/0", "255.255.255.255", true, true},
		{"10.1.2.3", "::1", true, false},
		{"10.1.2.3/33", "10.1.2.3", false, false},
		{"10.1.2.3/-1", "10.1.2.3", false, false},
		{"10.1.2.3/", "10.1.2.3", false, false},
		{"10.1.2", "10.1.2", false, false},
		{"10.1.2.256", "10.1.2.256", false, false},
		{"10.1.2.x", "10.1.2.x", false, false},
		{"", "", false, false},
		{"::1", "::1", false, false},
	} {
		acl := []proto.ACL{{Perms: proto.PermRead, ID: proto.ID{Scheme: "ip", ID: c.expr}}}
		if _, code := new(Options).resolveACL(acl, nil); (code == proto.OK) != c.valid {
			t.Errorf("%q: %s", c.expr, code)
		}
		var o Options
		if in := o.Allowed(acl, proto.PermRead, []proto.ID{IPID(c.addr)}); in != c.in {
			t.Errorf("%s in %q: %v", c.addr, c.expr, in)
		}
	}
}

// A client that has authenticated with SASL or a certificate gets the permissions that the ACLs
// grant to that identity.
func TestLoginsGrantTheirACLs(t *testing.T) {
	o := Options{SASL: true, X509: true, SuperUsers: []string{"root"}, SuperSubject: "CN=admin", AnySASLUser: "all"}
	acl := func(scheme, id string) []proto.ACL {
		return []proto.ACL{{Perms: proto.PermRead, ID: proto.ID{Scheme: scheme, ID: id}}}
	}
	for _, c := range []struct {
		ids        []proto.ID
		scheme, id string
		want       bool
	}{
		{o.Login(nil, "ann"), "sasl", "ann", true},
		{o.Login(nil, "ann"), "sasl", "bob", false},
		{o.Login(nil, "ann"), "sasl", "all", true},
		{o.Login(nil, "ann"), "x509", "ann", false},
		{o.Login(nil, "super"), "sasl", "bob", true},
		{o.Login(nil, "super"), "digest", "bob:x", false},
		{o.Login(nil, "root"), "digest", "bob:x", true},
		{o.Certificate(nil, "CN=app,O=Example"), "x509", "CN=app,O=Example", true},
		{o.Certificate(nil, "CN=app,O=Example"), "x509", "CN=app", false},
		{o.Certificate(nil, "CN=admin"), "sasl", "ann", true},
		{new(Options).Certificate(nil, ""), "sasl", "ann", false},
	} {
		if got := o.Allowed(acl(c.scheme, c.id), proto.PermRead, c.ids); got != c.want {
			t.Errorf("%v may read what %s:%s may: %v", c.ids, c.scheme, c.id, got)
		}
	}
	for id, want := range map[proto.ID]proto.Code{
		{Scheme: "sasl", ID: "ann"}: proto.OK, {Scheme: "sasl", ID: "ann/host@REALM"}: proto.OK,
		{Scheme: "sasl", ID: "a@b@c"}:                 proto.InvalidACL,
		{Scheme: "x509", ID: "CN=app, O=Example"}:     proto.OK,
		{Scheme: "x509", ID: `CN=a\,b+UID=1,O="x,y"`}: proto.OK, {Scheme: "x509", ID: "app"}: proto.InvalidACL,
		{Scheme: "x509", ID: `CN=a\`}: proto.OK, {Scheme: "x509", ID: "CN=a,b"}: proto.InvalidACL,
	} {
		if _, code := o.resolveACL(acl(id.Scheme, id.ID), nil); code != want {
			t.Errorf("%v: %v", id, code)
		}
		if _, code := new(Options).resolveACL(acl(id.Scheme, id.ID), nil); code != proto.InvalidACL {
			t.Errorf("%v without a provider: %v", id, code)
		}
	}
	// The "auth" scheme expands to all identities that the client has authenticated as.
	mine, code := o.resolveACL(acl("auth", ""), append(o.Login([]proto.ID{IPID("::1")}, "ann"), o.Certificate(nil, "CN=a")...))
	if len(mine) != 2 || mine[0].ID.ID != "ann" || mine[1].ID.ID != "CN=a" || code != proto.OK {
		t.Errorf("%v, %v", mine, code)
	}
}

// TestMultiReadIsBounded sends one multi-read that reads a 1 MiB znode 40,000 times. The server
// must reject it instead of building the response.
func TestMultiReadIsBounded(t *testing.T) {
	w := newWorld()
	w.write(&proto.CreateRequest{Type: proto.OpCreate, Path: "/large", Data: make([]byte, 1<<20), ACL: proto.OpenACL()}, 1)
	req := &proto.MultiRequest{Type: proto.OpMultiRead}
	for range 60 {
		req.Ops = append(req.Ops, &proto.GetDataRequest{Path: "/large"})
	}
	if reply, _, code := w.tree.Read(NewWatches(), req, Reader{Session: 1}); code != proto.OK ||
		len(reply.(*proto.MultiReply).Parts) != 60 {
		t.Error(code)
	}
	for range 40_000 {
		req.Ops = append(req.Ops, &proto.GetDataRequest{Path: "/large"})
	}
	if _, _, code := w.tree.Read(NewWatches(), req, Reader{Session: 1}); code != proto.MarshallingError {
		t.Error(code)
	}
}

// Any client can send a huge ACL, and the server processes it on the event loop before it checks
// permissions. That processing must therefore be fast.
func TestLongACLDoesNotStallTheServer(t *testing.T) {
	acl := make([]proto.ACL, 200_000)
	for i := range acl {
		acl[i] = proto.ACL{Perms: int32(i), ID: proto.ID{Scheme: "world", ID: "anyone"}}
	}
	began := time.Now()
	got, code := new(Options).resolveACL(append(acl, acl[0]), nil)
	if took := time.Since(began); code != proto.OK || len(got) != len(acl) || took > 5*time.Second {
		t.Errorf("got %d entries and %v after %v, want %d entries and Ok within 5s", len(got), code, took, len(acl))
	}
}
