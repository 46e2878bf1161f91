package login

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/auth/sasl"
	"gregor/internal/config"
	"gregor/internal/metadata"
)

const (
	plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule required "
)

func parse(t *testing.T, props map[string]string) *config.Values {
	t.Helper()
	all := map[string]string{
		"listeners": "CLIENTS://:9092", "listener.security.protocol.map": "CLIENTS:SASL_PLAINTEXT", "inter.broker.listener.name": "CLIENTS",
	}
	for name, value := range props {
		all[name] = value
	}
	v, _, err := config.ParseBroker(all)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// plainLogin reports whether a user may log in with PLAIN.
func plainLogin(l *Listener, user, password string) bool {
	_, as, err := l.Begin(sasl.Plain).Next([]byte("\x00" + user + "\x00" + password))
	return err == nil && as == user
}

// A listener's JAAS configuration comes from the first of these that exists:
//   - the listener's sasl.jaas.config setting
//   - the listener's section in the JAAS file
//   - the KafkaServer section in the JAAS file
func TestPlainUsersComeFromTheSettingOrTheFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "jaas.conf")
	if err := os.WriteFile(file, []byte(`KafkaServer { `+plainModule+`user_file="secret"; }; clients.KafkaServer { `+
		plainModule+`user_section="secret"; };`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		props map[string]string
		user  string
	}{
		{map[string]string{"java.security.auth.login.config": file}, "section"},
		{map[string]string{
			"java.security.auth.login.config":              file,
			"listener.name.clients.plain.sasl.jaas.config": plainModule + "\nuser_setting='secret';",
		}, "setting"},
		{map[string]string{"java.security.auth.login.config": file, "listeners": "OTHER://:9092",
			"listener.security.protocol.map": "OTHER:SASL_PLAINTEXT", "inter.broker.listener.name": "OTHER"}, "file"},
	} {
		test.props["sasl.enabled.mechanisms"] = "PLAIN"
		v := parse(t, test.props)
		ls, err := v.Listeners()
		if err != nil {
			t.Fatal(err)
		}
		l, err := NewListener(v, ls.Broker[0].Name, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, user := range []string{"file", "section", "setting"} {
			if got := plainLogin(l, user, "secret"); got != (user == test.user) {
				t.Errorf("%v: user %s may log in: %v", test.props, user, got)
			}
		}
		if plainLogin(l, test.user, "wrong") {
			t.Error("a wrong password is accepted")
		}
	}
}

func TestListenerSettingsAreValidated(t *testing.T) {
	const jaas = "listener.name.clients.plain.sasl.jaas.config"
	l, err := NewListener(parse(t, map[string]string{
		"sasl.enabled.mechanisms":                       "GSSAPI",
		"listener.name.clients.sasl.enabled.mechanisms": "SCRAM-SHA-256,PLAIN", jaas: plainModule + "user_a=b;",
		"connections.max.reauth.ms": "5000", "listener.name.clients.plain.connections.max.reauth.ms": "60000",
		"sasl.server.max.receive.size": "1000",
	}), "CLIENTS", nil)
	if err != nil {
		t.Fatal(err)
	}
	if l.Session(sasl.Plain) != time.Minute || l.Session(sasl.ScramSHA256) != 5*time.Second ||
		l.MaxRequestBytes() != 1000 || !slices.Equal(l.Mechanisms(), []string{"SCRAM-SHA-256", "PLAIN"}) {
		t.Errorf("%+v", l)
	}
	for _, test := range []struct {
		props map[string]string
		want  string
	}{
		{nil, "sasl.enabled.mechanisms has GSSAPI"},
		{map[string]string{"sasl.enabled.mechanisms": "SCRAM-SHA-1"}, "sasl.enabled.mechanisms has SCRAM-SHA-1"},
		{map[string]string{"sasl.enabled.mechanisms": ""}, "sasl.enabled.mechanisms is empty"},
		{map[string]string{"sasl.enabled.mechanisms": "PLAIN"}, jaas + " is not set"},
		{map[string]string{"sasl.enabled.mechanisms": "PLAIN", "sasl.jaas.config": plainModule + "user_a=b;"}, jaas + " is not set"},
		{map[string]string{"sasl.enabled.mechanisms": "PLAIN", jaas: `user_a="opensesame";`}, jaas + ": line 1, column 7"},
		{map[string]string{"sasl.enabled.mechanisms": "PLAIN", "java.security.auth.login.config": "/missing"},
			"java.security.auth.login.config: open /missing"},
	} {
		l, err := NewListener(parse(t, test.props), "CLIENTS", nil)
		if err == nil || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), "opensesame") {
			t.Errorf("%v: %v, want %s", test.props, err, test.want)
		}
		if len(l.Mechanisms()) != 0 {
			t.Errorf("%v: somebody may log in with %v", test.props, l.Mechanisms())
		}
	}
}

// SCRAM credentials normally come from the cluster metadata. A controller listener also accepts the
// user in its own JAAS configuration. The nodes log in as that user, and the metadata may not
// contain it yet.
func TestScramUsersComeFromTheMetadataOrTheNode(t *testing.T) {
	password := func(name string) *metadata.UserScramCredentialRecord {
		c, err := sasl.NewScramCredential(sasl.ScramSHA256, name+"-secret", []byte("salt"), sasl.MinIterations)
		if err != nil {
			t.Fatal(err)
		}
		return &metadata.UserScramCredentialRecord{
			Name: name, Mechanism: 1, Salt: c.Salt, StoredKey: c.StoredKey, ServerKey: c.ServerKey, Iterations: c.Iterations,
		}
	}
	delta := metadata.NewDelta(metadata.NewImage("cluster"))
	if err := delta.Apply(password("alice")); err != nil {
		t.Fatal(err)
	}
	image := delta.Image(1, 1)
	v := parse(t, map[string]string{
		"process.roles": "broker,controller", "node.id": "1",
		"controller.quorum.voters": "1@localhost:9093", "controller.listener.names": "CONTROLLER",
		"listeners":                      "CLIENTS://:9092,CONTROLLER://:9093",
		"listener.security.protocol.map": "CLIENTS:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
		"sasl.enabled.mechanisms":        "SCRAM-SHA-256", "sasl.mechanism.controller.protocol": "SCRAM-SHA-256",
		"listener.name.controller.scram-sha-256.sasl.jaas.config": scramModule + `username="node" password="node-secret";`,
		"listener.name.clients.scram-sha-256.sasl.jaas.config":    scramModule + `username="node" password="node-secret";`,
	})
	for _, test := range []struct {
		listener, user, password string
		want                     bool
	}{
		{"CLIENTS", "alice", "alice-secret", true},
		{"CLIENTS", "alice", "node-secret", false},
		{"CLIENTS", "bob", "bob-secret", false},
		{"CLIENTS", "node", "node-secret", false},
		{"CONTROLLER", "node", "node-secret", true},
		{"CONTROLLER", "node", "wrong", false},
		{"CONTROLLER", "alice", "alice-secret", true},
	} {
		l, err := NewListener(v, test.listener, func() *metadata.Image { return image })
		if err != nil {
			t.Fatal(err)
		}
		client, err := sasl.NewClient(sasl.ScramSHA256, sasl.Credentials{User: test.user, Password: test.password}, "nonce")
		if err != nil {
			t.Fatal(err)
		}
		server, user := l.Begin(sasl.ScramSHA256), ""
		message, _, err := client.Next(nil)
		for err == nil && message != nil {
			var answer []byte
			if answer, user, err = server.Next(message); err == nil {
				message, _, err = client.Next(answer)
			}
		}
		if got := err == nil && user == test.user; got != test.want {
			t.Errorf("%s: %s with %s: %v, %v", test.listener, test.user, test.password, got, err)
		}
	}
}
