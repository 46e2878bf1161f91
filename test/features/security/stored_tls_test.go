package security

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"gregor/test/kit"
)

func TestStartDoesNotFallBackToTheTrustStoreOfThePropertiesFile(t *testing.T) {
	t.Parallel()
	withdrawn, authority := issue(t, nil, "withdrawn"), issue(t, nil, "company")
	own, renamed := issue(t, authority, "kafka"), issue(t, authority, "renamed")
	former, client := issue(t, withdrawn, "app").client(), issue(t, authority, "app").client()
	b := setup{listeners: []listener{{"TLS", "SSL", mutualTLS(t, own, withdrawn)}}}.start(t)
	keys := writeFile(t, "keys.pem", own.keyPEM()+own.certPEM())
	kit.Must(t, b.alter("listener.name.tls.ssl.keystore.location="+keys,
		"listener.name.tls.ssl.truststore.location="+writeFile(t, "trust.pem", authority.certPEM())))

	kit.Must(t, os.WriteFile(keys, []byte(renamed.keyPEM()+renamed.certPEM()), 0o600))
	b.restart()
	getsIn(t, "a client of the renamed broker", b.enter("TLS", client, nil))
	staysOut(t, "a former client of the renamed broker", b.enter("TLS", former, nil))

	kit.Must(t, os.Remove(keys))
	b.restart()
	staysOut(t, "a former client of the broker without its store", b.enter("TLS", former, nil))
	kit.Must(t, os.WriteFile(keys, []byte(own.keyPEM()+own.certPEM()), 0o600))
	kit.Eventually(t, func() error { return b.enter("TLS", client, nil) })
}

func TestControllerStartsWithoutItsStoredTrustOnlyOnRequest(t *testing.T) {
	t.Parallel()
	authority := issue(t, nil, "company")
	b := setup{controller: "SSL", settings: mutualTLS(t, issue(t, authority, "kafka"), authority)}.start(t)
	trust := writeFile(t, "trust.pem", authority.certPEM())
	kit.Must(t, b.alter("listener.name.controller.ssl.truststore.location="+trust))
	b.restart()
	b.process.Kill()
	moved := trust + ".moved"
	kit.Must(t, os.Rename(trust, moved))
	if err := b.launch(); !strings.Contains(fmt.Sprint(err), "security.allow.fallback=true") {
		t.Fatalf("a start without the stored trust store: %v", err)
	}

	strict := b.file
	text := string(kit.MustGet(os.ReadFile(strict)))
	b.file = writeFile(t, "repair.properties", text+"listener.name.controller.security.allow.fallback=true\n")
	kit.Must(t, b.launch())
	kit.Must(t, b.alter("listener.name.controller.ssl.truststore.location="+moved))
	b.file = strict
	b.restart()
}

func TestDedicatedControllerStopsOnceItKnowsOfAMissingTrustStore(t *testing.T) {
	t.Parallel()
	authority := issue(t, nil, "company")
	own := issue(t, authority, "kafka")
	addrs := []string{freeAddr(t), freeAddr(t)}
	var nodes []*broker
	for i, addr := range addrs {
		b := setup{controller: "SSL", settings: mutualTLS(t, own, authority)}.with("process.roles=controller",
			fmt.Sprintf("node.id=%d", i+1), "listeners=CONTROLLER://"+addr, "advertised.listeners=CONTROLLER://"+addr,
			"controller.quorum.voters=1@"+addrs[0]+",2@"+addrs[1]).configure(t)
		b.addr["CONTROLLER"] = addr
		kit.Must(t, b.format())
		b.process = kit.StartProcess(t, b.command("server-start", b.file))
		nodes = append(nodes, b)
	}
	client := writeFile(t, "client.properties", "security.protocol=SSL\n"+strings.Join(mutualTLS(t, own, authority), "\n"))
	configs := func(args ...string) {
		args = append([]string{"configs", "--bootstrap-controller", addrs[0], "--command-config", client}, args...)
		kit.Eventually(t, func() error {
			if out, err := nodes[0].command(args...).CombinedOutput(); err != nil {
				return fmt.Errorf("%w: %s", err, out)
			}
			return nil
		})
	}
	configs("--alter", "--broker", "1", "--add-config", "listener.name.controller.ssl.truststore.location="+client+".missing")
	configs("--describe", "--broker", "1")
	configs("--describe", "--broker", "2") // One of the two is not the active controller.

	nodes[1].process.Kill()
	nodes[0].restart() // Without a quorum, the node cannot know whether the setting has been corrected.
	nodes[1].restart()
	kit.AwaitMatch(t, nodes[0].log, "security.allow.fallback=true")
	select {
	case <-nodes[0].process.Done():
	case <-kit.Context(t).Done():
		t.Error("the controller still runs")
	}
}

func TestBrokerAloneStartsWithoutTheStoredTrustOfTheControllersListener(t *testing.T) {
	t.Parallel()
	authority := issue(t, nil, "company")
	s := setup{controller: "SSL", settings: mutualTLS(t, issue(t, authority, "kafka"), authority)}
	controller, admin := freeAddr(t), freeAddr(t)
	voters := "controller.quorum.voters=2@" + controller
	s.with(voters, "node.id=2", "process.roles=controller",
		"listeners=CONTROLLER://"+controller, "advertised.listeners=CONTROLLER://"+controller).start(t)
	b := s.with(voters, "process.roles=broker", "listeners=ADMIN://"+admin, "advertised.listeners=ADMIN://"+admin).start(t)
	b.addr["ADMIN"] = admin
	trust := writeFile(t, "trust.pem", authority.certPEM())
	kit.Must(t, b.alter("listener.name.controller.ssl.truststore.location="+trust))
	b.stop()
	kit.Must(t, os.Remove(trust))
	kit.Must(t, b.launch())
}
