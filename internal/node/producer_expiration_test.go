package node

import (
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A partition that forgets a producer too early stores its repeated batches twice.
func TestStoredProducerExpirationWinsOverTheFile(t *testing.T) {
	t.Parallel()
	dir, ctx := t.TempDir(), kit.Context(t)
	n := run(t, dir)
	admin := kadm.NewClient(kit.Client(t, n.Addr("")))
	store := func(ms string) {
		set := []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "producer.id.expiration.ms", Value: &ms}}
		kit.Must(t, kit.MustGet(admin.AlterBrokerConfigs(ctx, set))[0].Err)
	}
	producers := func() int {
		return len(kit.MustGet(admin.DescribeProducers(ctx, kadm.TopicsSet{"t": {0: {}}}))["t"].Partitions[0].ActiveProducers)
	}
	store("864000000") // ten days
	kit.MustGet(admin.CreateTopic(ctx, 1, 1, nil, "t"))
	kit.Produce(t, kit.Client(t, n.Addr("")), &kgo.Record{Topic: "t", Timestamp: time.Now().Add(-48 * time.Hour)})
	stop(t, n)

	n = run(t, dir, "producer.id.expiration.check.interval.ms=10", "log.initial.task.delay.ms=0")
	admin = kadm.NewClient(kit.Client(t, n.Addr("")))
	if got := producers(); got != 1 {
		t.Fatalf("got %d producers after the restart, want the one that wrote two days ago", got)
	}
	store("1000")
	kit.Until(t, "the producer has expired", func() bool { return producers() == 0 })
}
