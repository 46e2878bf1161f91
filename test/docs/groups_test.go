package docs

import (
	"testing"

	"gregor/test/docs/page"
)

func TestGroupsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/groups.md")
	p.Broker()
	p.Topic("orders", 1, "first order", "second order")
	p.Run("console-consumer", "first order")
	p.Run("--describe").Find(`billing +orders +0 +1 +2 +(1) `)
	p.Run("--alter", "Completed updating config for group billing")
	p.Sh("kafka-groups.sh --bootstrap-server localhost:9092 --list").Find(`billing +(Consumer)`)
}

func TestShareGroupsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/share-groups.md")
	p.Broker()
	p.Topic("orders", 1, "first order")
	p.Run("console-share-consumer", "first order")
	p.Await("--describe", "workers", "orders")
	p.Run("--reset-offsets").Find(`workers +orders +0 +(0)`)
	p.Rest()

	// The offset reset has made the record available again. Rejecting it must send it to the
	// dead-letter topic.
	const one = " --bootstrap-server localhost:9092 --max-messages 1"
	p.Sh("kafka-console-share-consumer.sh --topic orders --group workers --reject"+one, "first order")
	p.Sh("kafka-console-consumer.sh --topic dlq.orders --from-beginning --formatter-property print.headers=true"+one, "__dlq.errors.")
}
