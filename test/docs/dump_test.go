package docs

import (
	"testing"
	"time"

	"gregor/test/docs/page"
)

func TestDumpPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/dump.md")
	p.Broker(registryListener)
	p.Topic("orders", 2)
	now := time.Now()
	old := now.Add(-48 * time.Hour)
	writeOrdersAt(p, old, old, old, old, now, now)
	p.Run("load orders-copy", "with 2 partitions", "Loaded 6 records")
	for _, partition := range []string{"0", "1"} {
		read := " --output table --partition " + partition
		p.Sh("gregor consume orders-copy"+read, p.Sh("gregor consume orders"+read).Output())
	}
	p.Run("--from", "Dumped 2 records")
	p.Run("load orders-archive")
	p.Sh("kafka-topics.sh --bootstrap-server localhost:9092 --describe --topic orders-archive", "retention.ms=-1")
	p.Write("order.avsc", orderSchema)
	p.Sh(registerOrder)
	p.Rest()
	p.Sh("gregor schemas show --subject orders-test-value", `"item"`)
}
