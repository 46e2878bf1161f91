package docs

import (
	"testing"

	"gregor/test/docs/page"
)

func TestGroupsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/groups.md")
	p.Broker()
	p.Topic("orders", 2)
	p.Sh(`printf 'first order\nsecond order\n' | gregor produce orders --partition 0`)
	p.Replace("--from-beginning", "--from-beginning --command-property auto.commit.interval.ms=50")
	classic := p.Start("console-consumer").PrintsAsShown()
	p.Run("--members")
	p.Await("--describe")
	classic.Interrupt()

	converted := p.Start("group.protocol=consumer")
	p.Await("kafka-groups.sh")
	p.Sh("echo third order | gregor produce orders --partition 0")
	converted.Prints("third order").Interrupt().Prints("a total of 1 messages")
	p.Rest()
	p.Background("kafka-consumer-groups.sh --bootstrap-server localhost:9092 --describe --group billing").Exits(1).Prints("not found")
}

func TestShareGroupsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/share-groups.md")
	p.Broker()
	p.Topic("orders", 1, "first order")
	p.Await("--describe").Find(`workers +orders +0 +(1) +0`)
	p.Run("--reset-offsets").Find(`workers +orders +0 +(0)`)
	p.Await("consume dlq.orders")
}

func TestLagPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/lag.md", "curl")
	p.Background("gregor up").Prints("Ctrl-C")
	p.Topic("orders", 1, "first order", "second order", "third order")
	p.Sh(resetBilling + "--topic orders --to-offset 1 --execute")
	p.Run("--describe").Find(`billing +orders +0 +1 +3 +(2) `)
	p.Await("/metrics", `kafka_consumergroup_lag_sum{consumergroup="billing",topic="orders"} 2`)
	p.Rest()
}
