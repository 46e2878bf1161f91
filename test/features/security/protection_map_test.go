package security

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"gregor/test/kit"
)

// The operator has stored a new password for the inner listener, and the file still has the old
// one.
func TestStoredLoginsOfTheInnerListenerCloseTheOuterOne(t *testing.T) {
	t.Parallel()
	users := func(listener, password string) string {
		return fmt.Sprintf(`listener.name.%s.plain.sasl.jaas.config=%s required user_alice=%q;`, listener, plainModule, password)
	}
	web := freeAddr(t)
	b := setup{listeners: []listener{{"IN", "SASL_PLAINTEXT", nil}, {"OUT", "SASL_PLAINTEXT", nil}}}.
		with("sasl.enabled.mechanisms=PLAIN", users("in", "old"), users("out", "old"), "web.listener=http://"+web).start(t)
	kit.Must(t, b.alter(users("in", "new")))
	getsIn(t, "the old password, without the map", b.enter("OUT", nil, password("alice", "old")))

	b.file = writeFile(t, "server.properties", string(kit.MustGet(os.ReadFile(b.file)))+"listener.protection.map=OUT:IN\n")
	b.restart()
	staysOut(t, "the old password", b.enter("OUT", nil, password("alice", "old")))
	getsIn(t, "a client of the inner listener", b.enter("IN", nil, password("alice", "new")))
	status := statusOf(t, web, "/ready", "localhost")
	if status != http.StatusServiceUnavailable || !strings.Contains(b.log(), "the stored listener.name.in.plain.sasl.jaas.config") {
		t.Fatalf("/ready answers %d, want 503 and the cause in the log", status)
	}

	kit.Must(t, b.alter(users("out", "new")))
	kit.Eventually(t, func() error { return b.enter("OUT", nil, password("alice", "new")) })
	kit.Until(t, "the node is ready", func() bool { return statusOf(t, web, "/ready", "localhost") == http.StatusOK })
	if err := b.alter("listener.name.in.sasl.enabled.mechanisms=SCRAM-SHA-256"); !strings.Contains(fmt.Sprint(err), "more open than IN") {
		t.Errorf("a change that restricts only the inner listener returns %v, want a refusal", err)
	}
	if err := b.alter(users("in", "newer")); !strings.Contains(fmt.Sprint(err), "change both in one command") {
		t.Errorf("a change that leaves the outer listener's copy behind returns %v, want a refusal", err)
	}
	kit.Must(t, b.alter(users("in", "newer"), users("out", "newer")))
}

func TestProtectionMapMustNameListeners(t *testing.T) {
	t.Parallel()
	withUsers().with("listener.protection.map=CLIENT:ADMIN").refusal(t, "listener.protection.map has")
}

func TestOuterListenerRefusesAllWhileItsStricterTLSIsNotInForce(t *testing.T) {
	t.Parallel()
	authority := issue(t, nil, "company")
	own, stranger := issue(t, authority, "kafka"), issue(t, nil, "stranger").client()
	open := append(mutualTLS(t, own, authority), "ssl.client.auth=none")
	b := setup{listeners: []listener{{"IN", "SSL", open}, {"OUT", "SSL", open}}}.with("listener.protection.map=OUT:IN").start(t)
	getsIn(t, "a stranger before the change", b.enter("OUT", stranger, nil))
	const keyStore = "listener.name.out.ssl.keystore.location="
	kit.Must(t, b.alterAt("CONTROLLER", "listener.name.in.ssl.client.auth=requested", "listener.name.out.ssl.client.auth=requested",
		keyStore+writeFile(t, "keys.pem", "damaged")))
	kit.AwaitText(t, b.log, "changed TLS settings")
	staysOut(t, "a stranger", b.enter("OUT", stranger, nil))
	kit.Must(t, b.alter(keyStore+writeFile(t, "keys.pem", own.keyPEM()+own.certPEM())))
	kit.Eventually(t, func() error { return b.enter("OUT", issue(t, authority, "app").client(), nil) })
}
