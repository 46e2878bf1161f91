package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
)

// TestToolsNameWhatIsWrongWithSecurity runs command-line tools with one wrong security setting at a
// time. The first line of the error must identify the mistake, and the tool must fail without
// waiting for its timeout.
func TestToolsNameWhatIsWrongWithSecurity(t *testing.T) {
	if kit.Apache() {
		t.Skip("of our tools")
	}
	authority := kit.NewAuthority(t)
	ca, now := authority.File, time.Now()
	good := authority.Issue("broker", now.Add(time.Hour))
	expired := authority.Issue("broker", now.Add(-time.Hour))
	other := authority.IssueFor("broker", now.Add(time.Hour), "kafka9")
	port := kit.FreePorts(t, 6)
	listeners, protocols, extra := []string{}, []string{}, []string{}
	at := map[string]string{}
	for i, l := range []struct{ name, protocol, store string }{
		{"OPEN", "PLAINTEXT", ""}, {"SAFE", "SSL", good}, {"LOGIN", "SASL_SSL", good}, {"EXPIRED", "SSL", expired}, {"OTHER", "SSL", other},
	} {
		at[l.name] = fmt.Sprintf("localhost:%d", port+i)
		listeners, protocols = append(listeners, l.name+"://"+at[l.name]), append(protocols, l.name+":"+l.protocol)
		if l.store != "" {
			extra = append(extra, "listener.name."+strings.ToLower(l.name)+".ssl.keystore.type=PEM",
				"listener.name."+strings.ToLower(l.name)+".ssl.keystore.location="+l.store)
		}
	}
	kit.Start(t, kit.Options{
		Port: port, Extra: append(extra, "listeners="+strings.Join(listeners, ","),
			"listener.security.protocol.map="+strings.Join(protocols, ","),
			"inter.broker.listener.name=OPEN", "sasl.enabled.mechanisms=PLAIN",
			`listener.name.login.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="alice-secret";`),
	})

	trust := func(file string) string { return "ssl.truststore.type=PEM\nssl.truststore.location=" + file + "\n" }
	login := func(mechanism, password string) string {
		return "security.protocol=SASL_SSL\nsasl.mechanism=" + mechanism + "\n" + trust(ca) +
			`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="` +
			password + `";` + "\n"
	}
	stranger := kit.NewAuthority(t).File
	for _, c := range []struct{ name, listener, config, want string }{
		{"right", "LOGIN", login("PLAIN", "alice-secret"), ""},
		{"wrong password", "LOGIN", login("PLAIN", "a-wrong-secret"), "Authentication failed: Invalid username or password"},
		{"unknown mechanism", "LOGIN", login("SCRAM-SHA-512", "alice-secret"), "does not have the SASL mechanism"},
		{"certificate for another host", "OTHER", "security.protocol=SSL\n" + trust(ca), "kafka9"},
		{"expired certificate", "EXPIRED", "security.protocol=SSL\n" + trust(ca), "expired"},
		{"unknown authority", "SAFE", "security.protocol=SSL\n" + trust(stranger), "authority"},
		{"TLS on a plaintext port", "OPEN", "security.protocol=SSL\n" + trust(ca), "this port does not use TLS"},
		{"plaintext on a TLS port", "SAFE", "security.protocol=PLAINTEXT\n", "the listener uses TLS"},
		{"SASL without TLS on a port with it",
			"LOGIN", strings.Replace(login("PLAIN", "alice-secret"), "SASL_SSL", "SASL_PLAINTEXT", 1), "the listener uses TLS"},
		{"no login on a port with SASL", "LOGIN", "security.protocol=SSL\n" + trust(ca), "SASL"},
		{"a login on a port without SASL", "SAFE", login("PLAIN", "alice-secret"), "does not support SASL"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			config := filepath.Join(t.TempDir(), "client.properties")
			if err := os.WriteFile(config, []byte(c.config+"default.api.timeout.ms=3600000\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			for _, args := range [][]string{
				{"topics", "--list"}, {"console-producer", "--topic", "t"}, {"console-consumer", "--topic", "t", "--from-beginning"},
			} {
				if c.want == "" && args[0] != "topics" {
					continue
				}
				r := kit.Tool(kit.Context(t), t, "a record\n", args[0],
					append(args[1:], "--bootstrap-server", at[c.listener], "--command-config", config)...)
				text := strings.TrimSpace(r.Stdout + r.Stderr)
				first, _, _ := strings.Cut(strings.TrimPrefix(text, "Processed a total of 0 messages\n"), "\n")
				if r.Code < 0 || (r.Code == 0) != (c.want == "") || !strings.Contains(first, c.want) || strings.Contains(text, "-secret") {
					t.Errorf("%s: exit code %d:\n%s", args[0], r.Code, text)
				}
			}
		})
	}
}
