package docs

import (
	"testing"
	"time"

	"gregor/test/docs/page"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestTransactionsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/transactions.md")
	p.Sh(
		"kafka-storage.sh format --config config/server.properties --cluster-id $(kafka-storage.sh random-uuid) --feature transaction.version=1")
	p.Broker()
	p.Topic("orders", 1)
	p.Run("upgrade", "transaction.version was upgraded to 2")

	producer := kit.Client(t, p.Addr(9092), kgo.TransactionalID("app"), kgo.TransactionTimeout(10*time.Minute))
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	kit.Produce(t, producer, &kgo.Record{Topic: "orders"})
	p.Run("describe-producers").Find(`CurrentTransactionStartOffset\s+(?:\S+\s+){5}(0)\b`)
	p.Run("list", "app", "Ongoing")
	p.Run("--transactional-id", "Ongoing", "orders-0")
}
