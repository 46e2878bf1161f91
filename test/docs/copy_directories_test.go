package docs

import (
	"fmt"
	"testing"

	"gregor/test/docs/page"
)

// TestCopyDirectoriesPage copies a cluster that "gregor secure" has set up, and destroys everything
// but the backup. The commands of the page alone must bring back the nodes, the password and the
// records.
func TestCopyDirectoriesPage(t *testing.T) {
	t.Parallel()
	const (
		dir   = "/etc/kafka/secure"
		admin = " --bootstrap-server kafka1:9092 --command-config " + dir + "/clients/admin.properties"
	)
	p := page.Open(t, "docs/operate/copy-directories.md")
	p.Sh("mkdir /backup && gregor secure --brokers 3 --data /var/lib/kafka --dir " + dir)
	var nodes []*page.Job
	for id := 1; id <= 3; id++ {
		file := fmt.Sprintf("%s/node-%d.properties", dir, id)
		p.Sh("kafka-storage.sh format --config " + file + " @" + dir + "/format.args")
		nodes = append(nodes, p.Node(file))
	}
	p.Sh("rm " + dir + "/format.args")
	// The page shows the start of node 1, which waits for the other two.
	startAll := func() {
		others := []*page.Job{nodes[1].Again(), nodes[2].Again()}
		p.Run("-daemon")
		for _, node := range others {
			node.Serves()
		}
	}
	for _, node := range nodes {
		node.Serves()
	}
	p.Background("kafka-topics.sh --create --if-not-exists --topic orders" + admin).Until()
	p.Background("kafka-console-producer.sh --topic orders" + admin).Type("tea").Exits(0)

	p.Run("sync")
	startAll()
	p.Run("gregor check", " 0 findings")

	p.Run("replaced/")
	p.Sh("rm -r /etc/kafka /var/lib/kafka")
	p.Run("sync")
	startAll()
	p.Await("console-consumer", "tea")
	p.Sh("gregor secure --renew --dir " + dir)
}
