package docs

import (
	"testing"

	"gregor/test/docs/page"
)

func TestDumpPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/dump.md")
	p.Broker(registryListener)
	p.Topic("orders", 2)
	p.Write("order.avsc", orderSchema)
	p.Sh(registerOrder)
	p.Sh("echo tea | gregor console-producer --bootstrap-server localhost:9092 --topic orders")
	p.Run("load orders-copy", "with 2 partitions", "Loaded 1 record")
	p.Run("--from", "Dumped 1 record")
	p.Run("load orders-test", "subject orders-test-value")
}
