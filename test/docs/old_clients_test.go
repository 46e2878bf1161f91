package docs

import (
	"testing"

	"gregor/test/docs/page"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"
)

// The metric names an old producer, and after the page's setting the broker no longer offers the
// old versions.
func TestOldClientsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/old-clients.md", "curl")
	p.Background("gregor up --topic orders").Prints("listens at")
	old, err := kgo.NewClient(kgo.SeedBrokers(p.Addr(9092)), kgo.ClientID("old-shop"),
		kgo.MaxVersions(kversion.V0_10_0()), kgo.DisableIdempotentWrite())
	kit.Must(t, err)
	defer old.Close()
	kit.Must(t, old.ProduceSync(kit.Context(t), &kgo.Record{Topic: "orders"}).FirstErr())
	p.Await("curl")

	const versions = "kafka-broker-api-versions.sh --bootstrap-server localhost:9092"
	p.Sh(versions, "Fetch(1): 0 to")
	p.Rest()
	p.Background(versions).Until("Fetch(1): 4 to")
}
