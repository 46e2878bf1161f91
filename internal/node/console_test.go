package node

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
)

func TestUnsafeConsoleIsRefused(t *testing.T) {
	n := run(t, t.TempDir(), "listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=SCRAM-SHA-256")
	for _, c := range []struct{ mode, address, listener, want string }{
		{"open", "http://:1", "PLAINTEXT", "lets in everybody"},
		{"open", "https://broker.invalid:1", "PLAINTEXT", "lets in everybody"},
		{"open", "http://localhost:1", "SASL_PLAINTEXT", "has no password"},
		{"open", "http://localhost:1", "OTHER", "no advertised listener"},
		{"login", "http://0.0.0.0:1", "SASL_PLAINTEXT", "unencrypted"},
		{"login", "https://:1", "plaintext", "has no SASL"},
	} {
		v, err := n.Config().Set(map[string]string{"web.console": c.mode, "web.listener": c.address, "web.console.listener.name": c.listener})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := n.newConsole(v); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

// The broker's certificate is that of a super user, and the listener asks for certificates.
func TestConsoleIsNotTheBroker(t *testing.T) {
	ca := kit.NewAuthority(t)
	n := run(t, t.TempDir(), "listeners=SSL://localhost:0", "inter.broker.listener.name=SSL", "ssl.client.auth=requested",
		"ssl.keystore.type=PEM", "ssl.keystore.location="+ca.Issue("broker", time.Now().Add(time.Hour)),
		"ssl.truststore.type=PEM", "ssl.truststore.location="+ca.File, "ssl.principal.mapping.rules=RULE:^.*$/broker/",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:broker",
		"web.listener=http://localhost:0", "web.console=open")
	resp, err := http.Get(n.WebURL() + "/users")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusForbidden {
		t.Errorf("a visitor who asks for the users gets status %d, want 403", resp.StatusCode)
	}
}
