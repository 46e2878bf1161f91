package node

import (
	"net/http"
	"testing"
	"time"

	"gregor/test/kit"
)

// The broker's certificate belongs to a super user, and the listener requests client certificates.
// The web console must not present that certificate, or anonymous visitors would become super
// users.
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
