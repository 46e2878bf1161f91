package console

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

func TestGroups(t *testing.T) {
	b, s := start(t, "group.streams.initial.rebalance.delay.ms=0")
	for _, kind := range []string{"classic", "consumer", "share", "streams"} {
		topic := kind + "-input"
		kit.CreateTopic(t, s.Addr, topic, 1)
		producer := kit.Client(t, s.Addr, kgo.DefaultProduceTopic(topic))
		kit.Produce(t, producer, kgo.StringRecord("a"), kgo.StringRecord("b"))
		leave := join(t, s.Addr, kind, topic)
		b.open("/groups")
		b.follow(kind)
		b.see("main", "Type "+kind, kind+"-client", topic+": 0")
		b.follow("Reset offsets")
		b.submit("ask", "topic="+topic, "to=newest")
		b.refused("has members", "reset", "confirm="+kind)
		b.see("td:nth-child(3)", "2")
		b.submit("ask") // The same preview again must load a page.
		b.count("[role=alert]", 0)
		leave()
		// The reset must use the offsets that the preview showed, even if the topic has grown
		// since.
		kit.Produce(t, producer, kgo.StringRecord("c"))
		b.act("reset", "confirm="+kind)
		b.see("#offsets", topic+" 0 2 3 1")
	}
	kit.Produce(t, kit.Client(t, s.Addr), &kgo.Record{Topic: "streams-input"})
	b.see("#summary", "rising")
	b.review("group")
	b.open("/group/reset?name=streams&to=oldest")
	b.destroy("reset", "streams")
	b.see("#offsets", "streams-input 0 0 4 4")
	b.destroy("delete-group", "streams")
	b.count("tbody tr", 3)
	b.review("groups")

	b.open("/group/settings?name=share&key=share.auto.offset.reset")
	b.act("set", "value=earliest")
	b.see("table", "this group share.auto.offset.reset earliest")

	producer := kit.Client(t, s.Addr, kgo.TransactionalID("transfer"))
	kit.Must(t, producer.BeginTransaction())
	kit.Produce(t, producer, &kgo.Record{Topic: "classic-input"})
	b.follow("Transactions")
	b.see("table", "transfer Ongoing", "classic-input: 0")
	kit.Must(t, producer.EndTransaction(kit.Context(t), kgo.TryCommit))
	b.see("table", "transfer CompleteCommit")
	b.open("/topic/records?name=classic-input&from=oldest")
	b.count("tbody tr", 4) // the transaction's commit marker is not listed
}
