package docs

import (
	"fmt"
	"testing"

	"gregor/test/docs/page"
)

func TestToControllersPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/to-controllers.md")
	p.Background("zookeeper-server-start.sh config/zookeeper.properties")
	var brokers [3]*page.Job
	start := func(run func(string) *page.Job, file string) {
		for i := range brokers {
			brokers[i] = run(fmt.Sprintf("kafka-server-start.sh config/"+file+".properties", i))
		}
		for _, b := range brokers {
			b.Serves()
		}
	}
	readAndStop := func() {
		p.Sh("kafka-console-consumer.sh --bootstrap-server localhost:9094 --topic orders --partition 0 --offset 0 --max-messages 1",
			"first order")
		for _, b := range brokers {
			b.Interrupt()
		}
	}

	start(p.Background, "server%d")
	p.Topic("orders", 1, "first order")
	p.Sh("zookeeper-shell.sh localhost:2181 create /consumers/billing")
	p.Run("to-controllers", "group billing", "All checks have passed", "0@localhost:19092,1@localhost:19093,2@localhost:19094")
	readAndStop()
	p.Run("--execute", "Start node 2")
	start(p.Start, "server%d-controllers")
	p.Await("describe --status")
	readAndStop()
	p.Run("--rollback")
	p.Run("--execute", "ZooKeeper is open")
	start(p.Background, "server%d")
	readAndStop()
}
