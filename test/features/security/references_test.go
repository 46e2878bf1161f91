package security

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
)

var fileProvider = []string{
	"config.providers=file", "config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider",
}

// secret is a file with a value that the broker reads through a config provider.
type secret struct {
	t    *testing.T
	path string
}

func newSecret(t *testing.T, value string) secret {
	return secret{t, writeFile(t, "secrets", "key="+value)}
}

func (s secret) reference() string { return "${file:" + s.path + ":key}" }

func (s secret) remove() {
	s.t.Helper()
	if err := os.Remove(s.path); err != nil {
		s.t.Fatal(err)
	}
}

// awaitAdmin waits until the user "admin" can log in on the listener with the given password.
func (b *broker) awaitAdmin(listener, with string) {
	b.t.Helper()
	kit.Eventually(b.t, func() error { return b.enter(listener, nil, password("admin", with)) })
}

// mustConfigure runs kafka-configs --alter for broker 1.
func (b *broker) mustConfigure(args ...string) {
	b.t.Helper()
	if out, err := b.command(append([]string{"configs", "--alter", "--broker", "1"}, args...)...).CombinedOutput(); err != nil {
		b.t.Fatalf("%v: %s", err, out)
	}
}

// A broker setting is changed through a controller, which cannot check the config provider
// reference in it. The broker fails to resolve the reference, and closes its only listener. The
// operator can still fix the setting through the controller, even after a restart.
func TestReferenceThroughAController(t *testing.T) {
	t.Parallel()
	const key = "listener.name.admin.plain.sasl.jaas.config"
	login := func(of string) string {
		return plainModule + ` required username="node" password="p" user_node="p" user_admin="` + of + `";`
	}
	controller := setup{}.configure(t)
	at := controller.addr["CONTROLLER"]
	shared := []string{"controller.quorum.voters=9@" + at, "controller.listener.names=CONTROLLER"}
	controller.file = writeFile(t, "server.properties", strings.Join(slices.Concat(shared,
		[]string{"node.id=9", "process.roles=controller", "listeners=CONTROLLER://" + at,
			"log.dirs=" + filepath.Join(t.TempDir(), "data")}), "\n"))
	addr := freeAddr(t)
	b := setup{}.with(slices.Concat(shared, fileProvider, []string{
		"process.roles=broker", "listeners=ADMIN://" + addr, "advertised.listeners=ADMIN://" + addr,
		"listener.security.protocol.map=ADMIN:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.inter.broker.protocol=PLAIN", key + "=" + login("static"),
	})...).configure(t)
	b.addr["ADMIN"] = addr
	for _, node := range []*broker{controller, b} {
		if err := node.format(); err != nil {
			t.Fatal(err)
		}
		if err := node.launch(); err != nil {
			t.Fatal(err)
		}
	}
	set := func(of string) { b.mustConfigure("--bootstrap-controller", at, "--add-config", key+"=["+login(of)+"]") }

	set(newSecret(t, "first").reference())
	b.awaitAdmin("ADMIN", "first")
	const broken = "${vault:kafka:admin}"
	set(broken)
	kit.AwaitText(t, b.log, "cannot resolve a setting")
	b.stop()
	if err := b.launch(); err != nil {
		t.Fatal(err)
	}
	for _, wrong := range []string{"static", "first", broken} {
		staysOut(t, "admin with "+wrong, b.enter("ADMIN", nil, password("admin", wrong)))
	}
	b.mustConfigure("--bootstrap-controller", at, "--delete-config", key)
	b.awaitAdmin("ADMIN", "static")
}

// A setting of the controller listener has a config provider reference that cannot be resolved, so
// the listener rejects all logins. The single-node cluster must still start, so that the operator
// can fix the setting.
func TestReferenceOfTheControllerListener(t *testing.T) {
	t.Parallel()
	const key = "listener.name.controller.plain.sasl.jaas.config"
	s := newSecret(t, "first")
	b := withUsers().with(fileProvider...).start(t)
	if err := b.alter(key + "=" + plainModule +
		` required username="node" password="p" user_node="p" user_admin="` + s.reference() + `";`); err != nil {
		t.Fatal(err)
	}
	kit.Eventually(t, func() error { return logIn(b.connect("CONTROLLER", nil), password("admin", "first")) })
	s.remove()
	b.restart()
	staysOut(t, "the user of the properties file", logIn(b.connect("CONTROLLER", nil), password("node", "p")))
	b.mustConfigure("--bootstrap-server", b.addr["ADMIN"], "--delete-config", key)
	kit.Eventually(t, func() error { return logIn(b.connect("CONTROLLER", nil), password("node", "p")) })
}

// In ZooKeeper mode, a dynamic setting contains a config provider reference. The cluster stores the
// reference rather than its value, and the broker resolves it at every start.
func TestReferenceOnZooKeeper(t *testing.T) {
	t.Parallel()
	s, clients := newSecret(t, "first"), freeAddr(t)
	b := startZooKeeper(t, "").broker(1)
	b.addr["CLIENTS"] = clients
	b.usual = slices.Concat(b.usual, fileProvider, []string{
		"listeners=ADMIN://" + b.addr["ADMIN"] + ",CLIENTS://" + clients,
		"listener.security.protocol.map=ADMIN:PLAINTEXT,CLIENTS:SASL_PLAINTEXT",
		"sasl.enabled.mechanisms=PLAIN", clientsLogin + adminWith("static"),
	})
	if err := b.run().alter(clientsLogin + adminWith(s.reference())); err != nil {
		t.Fatal(err)
	}
	b.awaitAdmin("CLIENTS", "first")
	s.remove()
	b.run()
	for _, wrong := range []string{"static", "first", s.reference()} {
		staysOut(t, "admin with "+wrong, b.enter("CLIENTS", nil, password("admin", wrong)))
	}
	b.mustConfigure("--bootstrap-server", b.addr["ADMIN"], "--delete-config", strings.TrimSuffix(clientsLogin, "="))
	b.awaitAdmin("CLIENTS", "static")
}

// A dynamic setting overrides the trust store with a config provider reference, which cannot be
// resolved after a restart. The broker must not fall back to the original trust store: its clients
// may reach only /health. /ready must fail, so that a rolling restart stops.
func TestUnresolvedTrustStore(t *testing.T) {
	t.Parallel()
	company, admins := issue(t, nil, "company"), issue(t, nil, "admins")
	web, s := freeAddr(t), newSecret(t, writeFile(t, "admins.pem", admins.certPEM()))
	b := setup{
		listeners: []listener{{name: "CLIENTS", protocol: "SSL"}},
	}.with(slices.Concat(fileProvider, mutualTLS(t, issue(t, company, "kafka"), company))...).
		with("web.listener=https://"+web, "listener.name.web.ssl.client.auth=required").start(t)
	answers := func(secure *tls.Config, path string, want int) error {
		req, err := http.NewRequestWithContext(kit.Context(t), http.MethodGet, "https://"+web+path, nil)
		if err != nil {
			return err
		}
		resp, err := (&http.Transport{DisableKeepAlives: true, TLSClientConfig: secure}).RoundTrip(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != want {
			return fmt.Errorf("%s answers %d, want %d", path, resp.StatusCode, want)
		}
		return nil
	}
	if err := b.alter("listener.name.web.ssl.truststore.location="+s.reference(),
		"listener.name.clients.ssl.truststore.location="+s.reference()); err != nil {
		t.Fatal(err)
	}
	admin, employee := issue(t, admins, "admin").client(), issue(t, company, "employee").client()
	kit.Eventually(t, func() error { return answers(admin, "/ready", http.StatusOK) })
	s.remove()
	b.restart()
	staysOut(t, "a certificate of the other trust store", b.enter("CLIENTS", employee, nil))
	for path, want := range map[string]int{
		"/metrics": http.StatusServiceUnavailable, "/ready": http.StatusServiceUnavailable, "/health": http.StatusOK,
	} {
		if err := answers(employee, path, want); err != nil {
			t.Error(err)
		}
	}
}
