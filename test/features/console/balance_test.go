package console

import (
	"crypto/rand"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

func TestBalanceAndDecommission(t *testing.T) {
	b := newBrowser(t)
	c := kit.StartCluster(t, kit.ClusterOptions{Nodes: 1, Extra: withConsole()})
	kit.CreateTopic(t, c.Node(1).Addr, "orders", 4)
	kit.CreateTopic(t, c.Node(1).Addr, "large", 1)
	producer := kit.Client(t, c.Node(1).Addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	fill := func(topic string, partition int32, records int) {
		for range records {
			value := make([]byte, 256<<10)
			rand.Read(value)
			kit.Produce(t, producer, &kgo.Record{Topic: topic, Partition: partition, Value: value})
		}
	}
	for partition := range int32(4) {
		fill("orders", partition, 1)
	}
	second := kit.Start(t, kit.Options{Ours: true, Extra: []string{
		"node.id=2", "process.roles=broker", "controller.listener.names=CONTROLLER", "controller.quorum.voters=1@" + c.Controllers[0],
	}})
	b.base = consoleURL(t, c.Node(1))
	b.open("/")
	b.see("#summary", "2 of 2")
	b.follow("Cluster")
	b.follow("Balance")
	b.see("main", "The plan copies 2 replicas", "5 → 3", "0 → 2")
	b.screenshot("balance", "light")
	b.refused("is not a rate", "ask", "throttle=fast")
	b.submit("ask", "throttle=10MB")
	b.destroy("balance", "balance")
	b.see("#run", "done", "copied 2 replicas")
	b.follow("Plan again")
	b.see("main", "Nothing to move")
	b.count("form#balance", 0)
	b.act("clean-up")

	b.follow("Decommission")
	b.refused("7", "ask", "node=7")
	b.submit("ask", "node=2")
	b.see("main", "Cordon broker 2", "2 → 0")
	b.destroy("decommission", "node 2")
	b.see("#run", "done", "may be stopped")
	b.follow("Plan again")
	b.act("keep-node")

	// Throttle the reassignment, so that it is still running when the test checks the page.
	fill("large", 0, 24)
	b.follow("Balance")
	b.submit("ask", "topics=large", "factor=2", "throttle=1kB")
	b.act("balance", "confirm=balance")
	b.see("#run", "running", "0 of 1", "large", "gregor")
	b.act("cancel-run")
	b.see("#run", "cancelled")
	b.count("#run table", 0)

	kit.Must(t, second.Stop())
	b.open("/decommission?node=2")
	b.act("decommission", "confirm=node 2")
	b.see("#run", "done", "has been removed")
}

func TestARunIsThatOfItsUser(t *testing.T) {
	b := newBrowser(t)
	port := kit.FreePort(t)
	s := kit.Start(t, kit.Options{Ours: true, Port: port, Extra: withConsole(
		"web.console=login", authorizer, "super.users=User:admin;User:ANONYMOUS",
		fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,SASL_PLAINTEXT://localhost:0", port), "sasl.enabled.mechanisms=PLAIN",
		`listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required `+
			`user_admin="secret" user_viewer="secret" user_nobody="secret";`,
		"log.dirs="+t.TempDir()+","+t.TempDir(),
	)})
	kit.CreateTopic(t, s.Addr, "salaries", 4)
	kit.MustTool(t, "acls", "--bootstrap-server", s.Addr, "--add", "--allow-principal", "User:viewer",
		"--operation", "Describe", "--operation", "DescribeConfigs", "--cluster", "--topic", "*")
	b.base = consoleURL(t, s)
	logOut := func() {
		// Log out from a page that does not refresh itself. A refreshing page redirects to the
		// login page on its own, which could abort the navigation that the logout starts.
		b.open("/quotas")
		b.submit("logout")
	}
	b.open("/")
	b.submit("login", "user=admin", "password=secret")
	b.open("/brokers")
	dir := b.eval(`() => document.querySelector("#disks .code").textContent`)
	b.open("/decommission?node=1&dir=" + dir)
	b.act("decommission", "confirm=node 1")
	logOut()
	kit.AwaitMatch(t, s.Log, `console run ended.*user=admin result=done`)

	b.submit("login", "user=viewer", "password=secret")
	b.open("/decommission?node=1&dir=" + dir)
	b.see("#run", "done", "Only admin")
	b.count("#run li", 0)
	b.refused("permission", "keep-node")
	logOut()
	b.submit("login", "user=nobody", "password=secret")
	b.open("/balance")
	b.see("[role=alert]", "permission")
	b.count("#run", 0)
}
