package docs

import (
	"fmt"
	"strings"
	"testing"

	"gregor/test/docs/page"
)

const (
	// Each of these selects a block of settings on that page.
	openSecuredPorts = "User:ANONYMOUS"
	moveNodeTraffic  = "inter.broker.listener.name="
	closePlainPorts  = "listeners=CLIENTS"

	asMovedAdmin = " --bootstrap-server localhost:9095 --command-config " + secureDir + "/clients/admin.properties"
	asMovedShop  = " --bootstrap-server localhost:9095 --command-config " + secureDir + "/clients/shop.properties"
)

// openClusterInUse starts three nodes without security. The group billing has read two of the
// three records of the topic orders.
func openClusterInUse(p *page.Page) (nodes []*page.Job) {
	nodes = p.Cluster()
	p.Topic("orders", 1, "order 1", "order 2", "order 3")
	p.Sh("kafka-console-consumer.sh --bootstrap-server localhost:9092 --topic orders --group billing --from-beginning --max-messages 2")
	return nodes
}

// addSecuringLines appends a block of the page to the file of a node, with that node's own ports
// and certificate. Indexes of nodes begin at 0.
func addSecuringLines(p *page.Page, index int, block string) {
	lines := p.Block(block)
	if block != moveNodeTraffic {
		lines = strings.NewReplacer("node-1", fmt.Sprint("node-", 1+index),
			":9092", fmt.Sprint(":", 9092+index), ":19092", fmt.Sprint(":", 19092+index),
			":9095", fmt.Sprint(":", 9095+3*index), ":9096", fmt.Sprint(":", 9096+3*index),
			":9097", fmt.Sprint(":", 9097+3*index)).Replace(lines)
	}
	p.Append(fmt.Sprintf("config/kraft/server%d.properties", 1+index), lines)
}

// checkSecuredCluster runs the last commands of the page. The old records must be readable with a
// login, and clients without a login or a permission must be refused.
func checkSecuredCluster(p *page.Page) {
	p.Start("localhost:9095 --list").Exits(1)
	p.Rest()
	p.Sh("kafka-console-consumer.sh --topic orders --partition 0 --offset earliest --max-messages 3"+asMovedShop,
		"order 1\norder 2\norder 3\n")
	p.Background("kafka-consumer-groups.sh --describe --group billing" + asMovedShop + " | tr -s ' '").Until("billing orders 0 3 ")
	p.Background("kafka-topics.sh --delete --topic orders" + asMovedShop).Exits(1).Prints("Topic authorization failed")
	for _, port := range []int{9092, 9093, 9094, 19092, 19093, 19094} {
		p.Background(fmt.Sprint(": </dev/tcp/localhost/", port)).Exits(1).Prints("Connection refused")
	}
}

// The cluster must accept records while any node is down in the three rolling restarts, and on the
// plain ports until the last of these restarts.
func TestSecureARunningClusterPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security/running-cluster.md", "ss")
	nodes := openClusterInUse(p)
	restartEachWith := func(block string) {
		for i, node := range nodes {
			addSecuringLines(p, i, block)
			node.Interrupt()
			other := (i + 1) % len(nodes)
			client := fmt.Sprint("localhost:", 9092+other)
			if block == closePlainPorts {
				client = fmt.Sprint("localhost:", 9095+3*other, " --command-config $ADMIN")
			}
			p.Sh("echo meanwhile | gregor produce orders --bootstrap-server "+client, "Wrote 1 record")
			nodes[i] = node.Again().Serves()
			list := fmt.Sprint("kafka-topics.sh --describe --under-replicated-partitions --bootstrap-server localhost:", 9095+3*i)
			p.Background(`behind=$(` + list + ` --command-config $ADMIN) && [ -z "$behind" ]`).Until()
		}
	}
	p.Run("ADMIN=")
	restartEachWith(openSecuredPorts)
	p.Run("--list")
	restartEachWith(moveNodeTraffic)
	p.Await("console-consumer")
	p.Run("ss -tn")
	restartEachWith(closePlainPorts)
	checkSecuredCluster(p)

	p.Sh("gregor secure --add-node localhost --dir " + secureDir)
	p.Node(secureDir + "/node-4.properties").Serves()
	p.Background("kafka-cluster.sh list-endpoints" + asMovedAdmin).Until("\n4 ")
	p.Sh("gregor secure --renew --dir " + secureDir)
}

func TestSecureARunningClusterWithAStop(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/security/running-cluster.md", "ss")
	nodes := openClusterInUse(p)
	p.Run("ADMIN=")
	p.Sh("kafka-server-stop.sh --wait")
	for i, node := range nodes {
		for _, block := range []string{openSecuredPorts, moveNodeTraffic, closePlainPorts} {
			addSecuringLines(p, i, block)
		}
		nodes[i] = node.Again()
	}
	for _, node := range nodes {
		node.Serves()
	}
	p.Await("--list")
	p.Await("console-consumer")
	checkSecuredCluster(p)
}
