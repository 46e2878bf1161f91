package e2e

import (
	"fmt"
	"strings"
	"testing"

	"gregor/test/kit"
)

// Passwords in a broker's static and dynamic settings must not appear in its log or in the output
// of tools.
func TestSecretsStaySecret(t *testing.T) {
	if kit.Apache() {
		t.Skip("of our broker")
	}
	const secret = "a-very-secret-word"
	port := kit.FreePorts(t, 4)
	s := kit.Start(t, kit.Options{Port: port, Extra: []string{
		fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,SASL_PLAINTEXT://localhost:%d", port, port+2),
		"sasl.enabled.mechanisms=PLAIN", "ssl.key.password=" + secret, "ssl.truststore.password=" + secret, "my.own.setting=" + secret,
		`listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="` +
			secret + `";`,
	}})
	for _, args := range [][]string{
		{"configs", "--describe", "--all", "--entity-type", "brokers", "--entity-name", "1"},
		{"configs", "--alter", "--entity-type", "brokers", "--entity-name", "1",
			"--add-config", "listener.name.sasl_plaintext.ssl.keystore.password=" + secret},
		{"configs", "--describe", "--entity-type", "brokers", "--entity-name", "1"},
		{"configs", "--alter", "--entity-type", "users", "--entity-name", "ann", "--add-config", "SCRAM-SHA-512=[password=" + secret + "]"},
		{"configs", "--describe", "--entity-type", "users", "--entity-name", "ann"},
		{"configs", "--alter", "--entity-type", "users", "--entity-name", "ann",
			"--add-config", "SCRAM-SHA-512=[iterations=1,password=" + secret + "]"},
		{"storage", "format", "--add-scram", secret, "--cluster-id", "x", "--config", "/nowhere"},
	} {
		if args[0] == "configs" {
			args = append(args, "--bootstrap-server", s.Addr)
		}
		if r := kit.Tool(kit.Context(t), t, "", args[0], args[1:]...); strings.Contains(r.Stdout+r.Stderr, secret) {
			t.Errorf("%q prints the secret:\n%s%s", args[:len(args)-2], r.Stdout, r.Stderr)
		} else {
			t.Logf("%q: exit code %d", args[1:4], r.Code)
		}
	}
	if err := s.Stop(); err != nil {
		t.Error(err)
	}
	if strings.Contains(s.Log(), secret) {
		t.Errorf("the secret is in the log:\n%s", s.Log())
	}
}
