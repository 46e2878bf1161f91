package docs

import (
	"testing"

	"gregor/test/docs/page"
)

func TestClusterFilePage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/cluster-file.md")
	broker := p.Broker("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS")
	p.Topic("orders", 2)
	p.Topic("scratch", 1)
	p.Run("gregor export")
	p.Sh("cat cluster.yaml", "name: orders")
	p.Write("cluster.yaml", p.Block("name: prices"))
	p.Before("gregor up")

	p.Write("all.yaml", p.Block("name: payments"))
	p.Sh("BILLING_PASSWORD=secret gregor apply --bootstrap-server localhost:9092 --file all.yaml --execute", "+ user billing")
	broker.Interrupt()
	p.Start("gregor up").Prints("Made 2 changes for cluster.yaml").Interrupt()
}
