package node

import (
	"errors"
	"strings"
	"testing"
	"time"

	authsasl "gregor/internal/auth/sasl"
	"gregor/internal/base/vfs"
	"gregor/internal/metadata"
	"gregor/internal/node/format"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

const aliceAndBob = `org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="alice-secret" user_bob="bob-secret";`

// runSASL starts a node with two listeners: first SASL_PLAINTEXT, and then PLAINTEXT.
func runSASL(t *testing.T, props ...string) *Node {
	t.Helper()
	return run(t, t.TempDir(), append([]string{
		"listeners=SASL_PLAINTEXT://127.0.0.1:0,PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config=" + aliceAndBob,
	}, props...)...)
}

// produce logs in with the given SASL mechanism, and writes one record.
func produce(t *testing.T, n *Node, with sasl.Mechanism) error {
	t.Helper()
	c := kit.Client(t, n.Addr(""), kgo.SASL(with), kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic("secured"))
	defer c.Close()
	if err := c.Ping(kit.Context(t)); err != nil {
		return err
	}
	return c.ProduceSync(kit.Context(t), kgo.StringRecord("hello")).FirstErr()
}

func TestLoginNeedsValidCredentials(t *testing.T) {
	t.Parallel()
	n := runSASL(t)
	admin := kit.Client(t, n.Addr("PLAINTEXT"))
	results, err := kadm.NewClient(admin).AlterUserSCRAMs(kit.Context(t), nil, []kadm.UpsertSCRAM{
		{User: "carol", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "carol-secret"},
		{User: "dave, =x", Mechanism: kadm.ScramSha512, Iterations: 8192, Password: "dave-secret"},
	})
	if err != nil || results.Error() != nil {
		t.Fatal(err, results.Error())
	}
	for _, test := range []struct {
		name string
		with sasl.Mechanism
		ok   bool
	}{
		{"PLAIN", plain.Auth{User: "alice", Pass: "alice-secret"}.AsMechanism(), true},
		{"PLAIN, wrong password", plain.Auth{User: "alice", Pass: "bob-secret"}.AsMechanism(), false},
		{"PLAIN, unknown user", plain.Auth{User: "carol", Pass: "carol-secret"}.AsMechanism(), false},
		{"SCRAM-SHA-256", scram.Auth{User: "carol", Pass: "carol-secret"}.AsSha256Mechanism(), true},
		{"SCRAM-SHA-256, wrong password", scram.Auth{User: "carol", Pass: "x"}.AsSha256Mechanism(), false},
		{"SCRAM-SHA-256, unknown user", scram.Auth{User: "alice", Pass: "alice-secret"}.AsSha256Mechanism(), false},
		{"SCRAM-SHA-512", scram.Auth{User: "dave, =x", Pass: "dave-secret"}.AsSha512Mechanism(), true},
		{"SCRAM-SHA-512, other mechanism", scram.Auth{User: "carol", Pass: "carol-secret"}.AsSha512Mechanism(), false},
	} {
		err := produce(t, n, test.with)
		if test.ok && err != nil || !test.ok && !errors.Is(err, kerr.SaslAuthenticationFailed) {
			t.Errorf("%s: %v", test.name, err)
		}
	}
}

// raw is a connection to the SASL listener, for sequences of requests that no real client sends.
type raw struct{ *kit.Conn }

func dialRaw(t *testing.T, n *Node) *raw {
	t.Helper()
	return &raw{kit.Dial(t, n.Addr("SASL_PLAINTEXT"))}
}

func (r *raw) handshake(version int16, mechanism string) *kmsg.SASLHandshakeResponse {
	r.T.Helper()
	req := kmsg.NewPtrSASLHandshakeRequest()
	req.Version, req.Mechanism = version, mechanism
	return kit.Do[*kmsg.SASLHandshakeResponse](r.Conn, req)
}

func (r *raw) authenticate(message string) *kmsg.SASLAuthenticateResponse {
	r.T.Helper()
	req := kmsg.NewPtrSASLAuthenticateRequest()
	req.Version, req.SASLAuthBytes = 1, []byte(message)
	return kit.Do[*kmsg.SASLAuthenticateResponse](r.Conn, req)
}

// metadata sends a Metadata request. It returns true if the broker responds, and false if it closes
// the connection.
func (r *raw) metadata() bool {
	r.T.Helper()
	req := kmsg.NewPtrMetadataRequest()
	r.Send(req)
	_, err := r.TryReceive(req, r.Corr)
	if err != nil && !errors.Is(err, kit.ErrClosed) {
		r.T.Fatal(err)
	}
	return err == nil
}

func TestNothingIsServedBeforeLogin(t *testing.T) {
	t.Parallel()
	n := runSASL(t, "sasl.server.max.receive.size=1000", "connection.failed.authentication.delay.ms=1")
	dialRaw(t, n).Ask(0, kmsg.NewPtrApiVersionsRequest())
	if dialRaw(t, n).metadata() {
		t.Error("Metadata is answered without a login")
	}
	began := dialRaw(t, n)
	began.handshake(1, "PLAIN")
	if began.metadata() {
		t.Error("Metadata is answered during a login")
	}
	large := dialRaw(t, n)
	large.Write(kit.Frame(make([]byte, 1001)...))
	large.Ended()
	unknown := dialRaw(t, n)
	if resp := unknown.handshake(1, "GSSAPI"); resp.ErrorCode != kerr.UnsupportedSaslMechanism.Code || len(resp.SupportedMechanisms) != 3 {
		t.Errorf("%+v", resp)
	}
	unknown.Ended()
	wrong := dialRaw(t, n)
	wrong.handshake(1, "PLAIN")
	if resp := wrong.authenticate("\x00alice\x00wrong"); resp.ErrorCode != kerr.SaslAuthenticationFailed.Code ||
		*resp.ErrorMessage != "Authentication failed: Invalid username or password" {
		t.Errorf("%+v", resp)
	}
	wrong.Ended()
}

// Clients from before Kafka 1.0 send bare SASL messages instead of SaslAuthenticate requests.
func TestOldClientsLogin(t *testing.T) {
	t.Parallel()
	n := runSASL(t, "connection.failed.authentication.delay.ms=1")
	c := dialRaw(t, n)
	if resp := c.handshake(0, "PLAIN"); resp.ErrorCode != 0 {
		t.Fatalf("%+v", resp)
	}
	c.Write(kit.Frame([]byte("\x00alice\x00alice-secret")...))
	if answer, err := c.ReadFrame(); len(answer) != 0 || err != nil {
		t.Fatalf("%q, %v", answer, err)
	}
	if !c.metadata() {
		t.Error("Metadata is not answered after the login")
	}
	c = dialRaw(t, n)
	c.handshake(0, "PLAIN")
	c.Write(kit.Frame([]byte("\x00alice\x00wrong")...))
	c.Ended()
	if got := n.broker.server.Server().Stats().FailedLogins.Load(); got != 1 {
		t.Errorf("%d failed logins were counted, want 1", got)
	}
}

// A session ends after connections.max.reauth.ms, unless the client logs in again, as the same user
// (KIP-368).
func TestSessionEndsWithoutReauthentication(t *testing.T) {
	t.Parallel()
	n := runSASL(t, "connections.max.reauth.ms=3000", "connection.failed.authentication.delay.ms=1")
	login := func(c *raw, user string) *kmsg.SASLAuthenticateResponse {
		t.Helper()
		if resp := c.handshake(1, "PLAIN"); resp.ErrorCode != 0 {
			t.Fatalf("%+v", resp)
		}
		return c.authenticate("\x00" + user + "\x00" + user + "-secret")
	}
	stays, leaves, changes := dialRaw(t, n), dialRaw(t, n), dialRaw(t, n)
	for _, c := range []*raw{stays, leaves, changes} {
		if resp := login(c, "alice"); resp.ErrorCode != 0 || resp.SessionLifetimeMillis != 3000 {
			t.Fatalf("%+v", resp)
		}
	}
	kit.Until(t, "the session ends", func() bool { return !leaves.metadata() })
	if resp := login(stays, "alice"); resp.ErrorCode != 0 {
		t.Errorf("%+v", resp)
	}
	if !stays.metadata() {
		t.Error("Metadata is not answered after the second login")
	}
	if resp := login(changes, "bob"); resp.ErrorCode != kerr.SaslAuthenticationFailed.Code {
		t.Errorf("a connection changes its user: %+v", resp)
	}
}

func TestWrongLoginSettingsStopTheStart(t *testing.T) {
	t.Parallel()
	for want, props := range map[string][]string{
		"listener.name.sasl_plaintext.plain.sasl.jaas.config is not set": {"sasl.enabled.mechanisms=PLAIN"},
		"sasl.enabled.mechanisms has GSSAPI":                             nil,
	} {
		if _, err := start(t, t.TempDir(), append([]string{"listeners=SASL_PLAINTEXT://127.0.0.1:0"}, props...)...); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want %s", props, err, want)
		}
	}
}

// Controllers must log in to each other before they have any metadata. A write with acks=all shows
// that the brokers log in to each other too.
func TestNodesLogIn(t *testing.T) {
	t.Parallel()
	props, secured := stores(t)
	secured.Certificates = nil // ssl.client.auth does not apply to SASL_SSL listeners
	for _, test := range []struct{ mechanism, module, brokers, controllers string }{
		{"PLAIN", "plain.PlainLoginModule", "SASL_SSL", "SASL_SSL"},
		{"SCRAM-SHA-512", "scram.ScramLoginModule", "PLAINTEXT", "SASL_PLAINTEXT"},
		{"OAUTHBEARER", "oauthbearer.OAuthBearerLoginModule", "SASL_SSL", "SASL_SSL"},
	} {
		t.Run(test.mechanism, func(t *testing.T) {
			jaas := strings.ToLower(test.mechanism) + ".sasl.jaas.config=org.apache.kafka.common.security." + test.module +
				` required username="node" password="node-secret" user_node="node-secret" unsecuredLoginStringClaim_sub="node";`
			c := newCluster(t, 3, append(props, "ssl.client.auth=required", "listener.security.protocol.map=PLAINTEXT:"+
				test.brokers+",CONTROLLER:"+test.controllers, "sasl.enabled.mechanisms="+test.mechanism,
				"sasl.mechanism.controller.protocol="+test.mechanism, "sasl.mechanism.inter.broker.protocol="+test.mechanism,
				"listener.name.controller."+jaas, "listener.name.plaintext."+jaas,
				"default.replication.factor=3", "min.insync.replicas=3")...)
			c.run()
			opts := []kgo.Opt{kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic("secured")}
			if test.brokers != "PLAINTEXT" {
				with := plain.Auth{User: "node", Pass: "node-secret"}.AsMechanism()
				if test.mechanism == "OAUTHBEARER" {
					with = oauth.Auth{Token: unsignedToken("node", time.Now().Add(time.Hour))}.AsMechanism()
				}
				opts = append(opts, kgo.DialTLSConfig(secured), kgo.SASL(with))
			}
			if err := c.client(opts...).ProduceSync(kit.Context(t), kgo.StringRecord("hello")).FirstErr(); err != nil {
				t.Error(err)
			}
		})
	}
}

// Users who were created when the log directory was formatted can log in after the node's first
// start, and also after a restart.
func TestUsersFromFormatCanLogIn(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c, err := authsasl.NewScramCredential(authsasl.ScramSHA512, "admin-secret", []byte("salt"), 4096)
	if err != nil {
		t.Fatal(err)
	}
	users := []*metadata.UserScramCredentialRecord{
		{Name: "admin", Mechanism: 2, Salt: c.Salt, StoredKey: c.StoredKey, ServerKey: c.ServerKey, Iterations: c.Iterations},
	}
	v := values(t, map[string]string{"log.dirs": dir})
	first, err := format.FirstRecords(metadata.MaxMetadataVersion, nil, users)
	if err != nil {
		t.Fatal(err)
	}
	if err := format.Directory(vfs.OS{}, v, dir, "formatted", 1, nil, first); err != nil {
		t.Fatal(err)
	}
	props := []string{
		"node.id=1", "listeners=SASL_PLAINTEXT://127.0.0.1:0",
		"inter.broker.listener.name=SASL_PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-512",
	}
	for range 2 {
		n := run(t, dir, props...)
		if err := produce(t, n, scram.Auth{User: "admin", Pass: "admin-secret"}.AsSha512Mechanism()); err != nil {
			t.Error(err)
		}
		if level := n.Image().Features()[metadata.MetadataVersionFeature]; level != metadata.MaxMetadataVersion {
			t.Errorf("metadata.version %d", level)
		}
		n.Close(kit.Context(t))
	}
}
