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
	p.Await("list")
	p.Run("get-offsets", "orders:0:4")

	producer := kit.Client(t, p.Addr(9092), kgo.TransactionalID("app"), kgo.TransactionTimeout(10*time.Minute))
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	kit.Produce(t, producer, &kgo.Record{Topic: "orders"})
	p.Run("describe-producers").Find(`CurrentTransactionStartOffset\s+(?:\S+\s+){5}(4)\b`)
	p.Run("list")
	p.Sh("kafka-transactions.sh --bootstrap-server localhost:9092 describe --transactional-id app", "Ongoing", "orders-0")
	p.Sh("echo later | gregor produce orders")
	blocked := p.Sh("gregor consume orders", "An open transaction holds back newer records")
	p.Run("forceTerminateTransaction")
	blocked.Again().Until("later")
	p.Rest()
}
