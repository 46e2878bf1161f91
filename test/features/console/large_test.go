package console

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

func TestThreeThousandTopics(t *testing.T) {
	b := newBrowser(t)
	c := kit.StartCluster(t, kit.ClusterOptions{Nodes: 1, Extra: withConsole()})
	addr := c.Node(1).Addr
	b.base = consoleURL(t, c.Node(1))
	plain := kit.Client(t, addr, kgo.DisableIdempotentWrite(),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	admin := kadm.NewClient(plain)
	var names []string
	for i := range 3000 {
		names = append(names, fmt.Sprint("events-", i))
	}
	for some := range slices.Chunk(names, 500) {
		created, err := admin.CreateTopics(kit.Context(t), 1, 1, nil, some...)
		kit.Must(t, cmp.Or(err, created.Error()))
	}
	kit.CreateTopic(t, addr, "wide", 40)
	kit.Produce(t, plain, &kgo.Record{Topic: "events-777", Value: make([]byte, 900<<10)})

	// A producer that has written only once appears on the first page load, even without
	// JavaScript.
	_, body := get(t, b.base)
	if !strings.Contains(body, "Unnamed producers") || !strings.Contains(body, "events-777") {
		t.Errorf("the first view lacks the producer of events-777: %s", body)
	}
	keepDoing(t, 2*time.Second, func(int) {
		plain.Produce(t.Context(), &kgo.Record{Topic: "wide", Partition: 39, Timestamp: time.Now().Add(-24 * time.Hour)}, nil)
	})
	keepProducing(t, addr, "events-2999", 20*time.Millisecond)
	keepProducing(t, addr, "events-950", 200*time.Millisecond)
	keepConsuming(t, addr, "billing", "billing-1", "events-2999")
	for _, group := range []string{"archive", "fraud", "search"} {
		commit(t, admin, group, "events-950", 0, 0)
	}
	second := kit.Start(t, kit.Options{Ours: true, Extra: []string{
		"node.id=2", "process.roles=broker", "controller.listener.names=CONTROLLER", "controller.quorum.voters=1@" + c.Controllers[0],
	}})
	b.open("/")
	b.see(".producers", "events-2999", "events-950", "wide 39")
	b.see(".groups", "billing-1")
	b.see("#summary", "2 of 2")
	kit.CreateTopic(t, addr, "fragile", 2) // a partition on each broker
	kit.Must(t, second.Stop())

	b.see("#summary", "1 offline")
	checkLists(b)
	checkWarnings(b)
}

func commit(t *testing.T, admin *kadm.Client, group, topic string, partition int32, offset int64) {
	var offsets kadm.Offsets
	offsets.AddOffset(topic, partition, offset, -1)
	kit.Eventually(t, func() error { return admin.CommitAllOffsets(kit.Context(t), group, offsets) })
}

func checkLists(b *browser) {
	const top = "tbody tr:first-child"
	b.follow("All topics by rate")
	b.see(top, "events-2999", "billing")
	b.screenshot("topics", "light")
	b.follow("Size on disk")
	// Wait for a live update, which must preserve the sort order.
	b.see("#status", "Live")
	b.see(top, "events-777", "KiB")
	b.follow("Topic")
	b.submit("filter", "filter=events")
	b.follow("Last")
	b.see("#topics", "2,951 to 3,000 of 3,000 that match")
	b.see(top, "events-2950")
	b.submit("filter", "filter=fragile")
	b.see("td:nth-child(2)", "–") // An offline partition makes the number of records unknown.
	b.submit("filter", "filter=search")
	b.count("tbody tr", 1)
	b.follow("1 more")
	b.count("#groups tbody tr", 3)
	b.review("groups")
	b.open("/topic/records?name=__consumer_offsets&from=oldest&text=" + url.QueryEscape(`"group":"fraud"`))
	b.see("tbody", "OffsetCommit", `"topic":"events-950"`, `"offset":0`)
	b.review("internal-topic")
}

func checkWarnings(b *browser) {
	for _, warning := range []string{"1 offline", "down", "1 partition without a leader: nobody can read or write there."} {
		b.open("/")
		b.see("a", warning)
		b.review("large-overview")
		b.follow(warning)
		b.count("#partitions tbody tr", 1)
		b.see("#partitions tbody", "fragile", "none")
	}
	b.review("finding")
	for _, query := range []string{"", "&from=oldest", "&export=csv"} {
		b.open("/topic/records?name=fragile" + query)
		b.see(".problem", "has no leader that answers")
	}
	b.open("/findings?filter=fenced")
	b.follow("warning")
	b.see("main", "Broker 2 is fenced", "fragile")
}
