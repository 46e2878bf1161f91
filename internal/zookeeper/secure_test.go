package zookeeper

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"gregor/internal/auth/sasl"
	"gregor/internal/zookeeper/secure"
	"gregor/test/kit"
)

// secureServer starts a server with a TLS port and the SASL users "super" and "alice".
func secureServer(t *testing.T, ca *kit.Authority, change ...func(*Config)) *testServer {
	users := filepath.Join(t.TempDir(), "jaas.conf")
	text := `Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_super="super-secret" user_alice="alice-secret"; };`
	if err := os.WriteFile(users, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return newServer(t, append([]func(*Config){func(c *Config) {
		c.Secure = Secure{
			Listen: true, Address: "127.0.0.1", CertificateACL: true, SASLACL: true, LoginConfig: users, SuperSubject: "CN=admin,O=Example",
			SSL: map[string]string{"ssl.keyStore.location": ca.Issue("server", tomorrow()), "ssl.trustStore.location": ca.File},
		}
	}}, change...)...)
}

func tomorrow() time.Time { return time.Now().Add(24 * time.Hour) }

// tlsDialer returns a TLS dialer that uses the given truststore and keystore files. If the keystore
// path is empty, the dialer presents no client certificate.
func tlsDialer(t *testing.T, ca, keys string) *secure.Dialer {
	t.Helper()
	d, err := secure.NewDialer(map[string]string{
		"zookeeper.ssl.client.enable": "true", "zookeeper.ssl.truststore.location": ca, "zookeeper.ssl.keystore.location": keys,
	})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// connect starts a session with the go-zookeeper client. If the connection fails, it returns the
// underlying error.
func connect(t *testing.T, addr net.Addr, d *secure.Dialer) (*zk.Conn, error) {
	t.Helper()
	failed := make(chan error, 100)
	_, port, _ := net.SplitHostPort(addr.String())
	c, events, err := zk.Connect([]string{"localhost:" + port}, 20*time.Second, zk.WithLogger(quiet{}), zk.WithLogInfo(false),
		zk.WithDialer(func(_, addr string, _ time.Duration) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(context.Background(), kit.Patience)
			defer cancel()
			c, err := d.Dial(ctx, addr)
			if err != nil {
				failed <- err
				return nil, err
			}
			return &told{c, failed}, nil
		}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	deadline := time.After(kit.Patience)
	for {
		select {
		case e := <-events:
			if e.State == zk.StateHasSession {
				return c, nil
			}
		case err := <-failed:
			return nil, err
		case <-deadline:
			t.Fatal("neither a session nor an error")
		}
	}
}

// told wraps a connection, and sends its read errors to a channel.
type told struct {
	net.Conn
	failed chan error
}

func (c *told) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil {
		select {
		case c.failed <- err:
		default:
		}
	}
	return n, err
}

func scheme(s, id string, perms int32) zk.ACL { return zk.ACL{Perms: perms, Scheme: s, ID: id} }

// The subject of a client's certificate is the client's identity. A znode that the client creates
// with an "auth" ACL belongs to that identity.
func TestCertificatesIdentifyClients(t *testing.T) {
	ca := kit.NewAuthority(t)
	ts := secureServer(t, ca)
	app, err := connect(t, ts.SecureAddr(), tlsDialer(t, ca.File, ca.Issue("app", tomorrow())))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := app.Create("/app", []byte("x"), 0, []zk.ACL{scheme("auth", "", zk.PermAll)}); err != nil {
		t.Fatal(err)
	}
	if acl, _, err := app.GetACL("/app"); err != nil || len(acl) != 1 || acl[0] != scheme("x509", "CN=app,O=Example", zk.PermAll) {
		t.Errorf("%v, %v", acl, err)
	}
	admin, err := connect(t, ts.SecureAddr(), tlsDialer(t, ca.File, ca.Issue("admin", tomorrow())))
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := admin.Get("/app"); err != nil {
		t.Errorf("the super user: %v", err)
	}
	other, err := connect(t, ts.SecureAddr(), tlsDialer(t, ca.File, ca.Issue("other", tomorrow())))
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := other.Get("/app"); !errors.Is(err, zk.ErrNoAuth) {
		t.Errorf("another client: %v", err)
	}
	if _, _, err := ts.client(time.Minute).Get("/app"); !errors.Is(err, zk.ErrNoAuth) {
		t.Errorf("a client without TLS: %v", err)
	}
}

// Clients that cannot connect with TLS are told why, and do not disturb others.
func TestBadTLSClientsAreToldWhy(t *testing.T) {
	t.Parallel()
	ca, foreign := kit.NewAuthority(t), kit.NewAuthority(t)
	ts := secureServer(t, ca, func(c *Config) { c.Secure.FirstByte = 3 * time.Second })
	stalled, err := net.Dial("tcp", ts.SecureAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer stalled.Close()
	good := ca.Issue("app", tomorrow())
	for _, c := range []struct{ trust, keys, client, server string }{
		{ca.File, "", "certificate required", "didn't provide a certificate"},
		{ca.File, foreign.Issue("app", tomorrow()), "refuses the client's certificate", "authority that ssl.trustStore does not have"},
		{ca.File, ca.Issue("old", time.Now().Add(-time.Hour)), "refuses the client's certificate", "but not now"},
		{foreign.File, good, "an authority that is not trusted", "the client refuses the connection"},
	} {
		_, err := connect(t, ts.SecureAddr(), tlsDialer(t, c.trust, c.keys))
		if err == nil || !strings.Contains(err.Error(), c.client) {
			t.Errorf("%s: the client is told %v", c.client, err)
		}
		kit.AwaitText(t, ts.logs.String, c.server)
	}
	_, _ = connect(t, ts.SecureAddr(), tlsDialer(t, ca.File, ca.Issue("another name", time.Now().Add(-time.Hour))))
	if _, err := connect(t, ts.SecureAddr(), &secure.Dialer{}); err == nil {
		t.Error("a client without TLS is accepted")
	}
	kit.AwaitText(t, ts.logs.String, "it must do so at secureClientPort")
	if _, err := connect(t, ts.Addr(), tlsDialer(t, ca.File, good)); err == nil ||
		!strings.Contains(err.Error(), "connect to its secureClientPort") {
		t.Errorf("TLS at the other port: %v", err)
	}
	_ = stalled.SetReadDeadline(time.Now().Add(kit.Patience))
	if _, err := stalled.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("a client that sends nothing: %v", err)
	}
	if _, err := connect(t, ts.SecureAddr(), tlsDialer(t, ca.File, good)); err != nil {
		t.Errorf("a good client after them: %v", err)
	}
	if strings.Contains(ts.logs.String(), "another name") {
		t.Error("a client gets another line in the log for the same fault by changing its name")
	}
}

// With port unification, one port serves TLS clients, plaintext clients, and four-letter commands
// such as "ruok".
func TestPortUnificationServesTLSAndPlaintext(t *testing.T) {
	ca := kit.NewAuthority(t)
	ts := secureServer(t, ca, func(c *Config) { c.Secure.Listen, c.Secure.Address, c.Secure.Unified = false, "", true })
	if ts.SecureAddr() != nil {
		t.Error("there is another port")
	}
	if _, err := connect(t, ts.Addr(), tlsDialer(t, ca.File, ca.Issue("app", tomorrow()))); err != nil {
		t.Error(err)
	}
	if _, err := connect(t, ts.Addr(), &secure.Dialer{}); err != nil {
		t.Error(err)
	}
	if answer := ts.word("ruok"); answer != "imok" {
		t.Errorf("%q", answer)
	}
}

// A server without clientPort serves clients with TLS, and has no other port.
func TestOnlySecurePortIsOpened(t *testing.T) {
	ca := kit.NewAuthority(t)
	ts := secureServer(t, ca, func(c *Config) { c.Secure.Only = true; c.Secure.SSL["ssl.clientAuth"] = "none" })
	if _, err := connect(t, ts.Addr(), tlsDialer(t, ca.File, "")); err != nil {
		t.Error(err)
	}
	if len(ts.ports) != 1 || ts.SecureAddr() == nil {
		t.Errorf("the server has %d ports and requires TLS at %v, want one port that requires it", len(ts.ports), ts.SecureAddr())
	}
}

// After the keystore file is replaced, new connections use the new certificate.
func TestRenewedStoreIsUsed(t *testing.T) {
	ca, next := kit.NewAuthority(t), kit.NewAuthority(t)
	ts := secureServer(t, ca)
	app := ca.Issue("app", tomorrow())
	if _, err := connect(t, ts.SecureAddr(), tlsDialer(t, ca.File, app)); err != nil {
		t.Fatal(err)
	}
	renewed, err := os.ReadFile(next.Issue("renewed", tomorrow()))
	if err == nil {
		err = os.WriteFile(ts.cfg.Secure.SSL["ssl.keyStore.location"], renewed, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	kit.Until(t, "the new certificate is in use", func() bool {
		_, err := connect(t, ts.SecureAddr(), tlsDialer(t, next.File, app))
		return err == nil
	})
}

func TestLoginIdentifiesAClient(t *testing.T) {
	ca := kit.NewAuthority(t)
	ts := secureServer(t, ca)
	as := func(user, password string) *secure.Dialer {
		return &secure.Dialer{Login: &sasl.Credentials{User: user, Password: password}}
	}
	alice, err := connect(t, ts.Addr(), as("alice", "alice-secret"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := alice.Create("/alice", nil, 0, []zk.ACL{scheme("auth", "", zk.PermAll)}); err != nil {
		t.Fatal(err)
	}
	if acl, _, err := alice.GetACL("/alice"); err != nil || len(acl) != 1 || acl[0] != scheme("sasl", "alice", zk.PermAll) {
		t.Errorf("%v, %v", acl, err)
	}
	if _, _, err := ts.client(time.Minute).Get("/alice"); !errors.Is(err, zk.ErrNoAuth) {
		t.Errorf("a client without a login: %v", err)
	}
	super, err := connect(t, ts.Addr(), as("super", "super-secret"))
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := super.Get("/alice"); err != nil {
		t.Errorf("the user super: %v", err)
	}
	if _, err := connect(t, ts.Addr(), as("alice", "wrong")); err == nil ||
		!strings.Contains(err.Error(), "user alice cannot log in at ZooKeeper: wrong user or password") {
		t.Errorf("a wrong password: %v", err)
	}
	kit.AwaitText(t, ts.logs.String, "a client cannot log in")
	if _, err := connect(t, newServer(t).Addr(), as("alice", "alice-secret")); err == nil ||
		!strings.Contains(err.Error(), "the server has no logins") {
		t.Errorf("a server without users: %v", err)
	}
}

// A server that requires SASL refuses requests from clients that have not authenticated.
func TestRequiredLoginRefusesAnonymousClients(t *testing.T) {
	ts := secureServer(t, kit.NewAuthority(t), func(c *Config) { c.Secure.RequiredSchemes = []string{"sasl"} })
	if _, _, err := ts.client(time.Minute).Get("/"); err == nil {
		t.Error("a client without a login may read")
	}
	kit.AwaitText(t, ts.logs.String, "the client has not authenticated")
	alice, err := connect(t, ts.Addr(), &secure.Dialer{Login: &sasl.Credentials{User: "alice", Password: "alice-secret"}})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := alice.Get("/"); err != nil {
		t.Error(err)
	}
}
