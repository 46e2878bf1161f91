package docs

import (
	"testing"

	"gregor/test/docs/page"
)

func TestTrashPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/trash.md")
	const (
		at         = " --bootstrap-server localhost:9092"
		hasOffsets = "kafka-consumer-groups.sh --describe --group billing" + at + " | grep -E 'billing +orders +0 +1 '"
	)
	p.Broker(page.QuickGroups)
	p.Topic("orders", 2)
	p.Sh("echo first order | gregor produce orders --partition 0 --value-as text" + at)
	p.Sh("echo second order | gregor produce orders --partition 1 --value-as text" + at)
	p.Sh("kafka-console-consumer.sh --topic orders --group billing --from-beginning --max-messages 2" + at)

	p.Before("trash list")
	id := p.Await("trash list", "complete").Find(`orders\s+(\S+)`)
	p.Replace("--id qeA6LFjoRxSAk38q96SP7g", "--id="+id)
	p.Run("trash restore")
	p.Await("--describe")
	p.Sh(hasOffsets)

	t.Log("a producer creates the deleted topic again")
	p.Sh("kafka-topics.sh --delete --topic orders" + at)
	p.Sh("echo interim order | kafka-console-producer.sh --topic orders" + at)
	p.Start("trash restore").Exits(1)
	p.Before("trash list")
	if second := p.Await("trash list").Find(`(?s)\norders.*\norders\s+(\S+)`); second != id {
		t.Errorf("got %s in the second row, want the old topic %s", second, id)
	}
	p.Run("--as")
	p.Run("--ignore partition")
	p.Sh("gregor consume orders --key-as text --value-as text"+at, "first order", "second order", "interim order")
	p.Background(hasOffsets).Until()

	p.Sh("kafka-topics.sh --delete --topic orders-interim" + at)
	p.Run("trash empty", "Removed 1 topic for good")
}
