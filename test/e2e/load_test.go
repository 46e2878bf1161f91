package e2e

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// writeInterval is the minimum time between two records of a background producer. Without this
// pause, the producer would use all available CPU while the test waits.
var writeInterval = kit.Size(10*time.Millisecond, time.Microsecond)

// load writes consecutive numbers to every partition of a topic while a test injects failures. It
// tracks which numbers were acknowledged.
type load struct {
	t          *testing.T
	c          *kit.Cluster
	topic      string
	partitions int32
	client     *kgo.Client
	cancel     context.CancelFunc
	wg         sync.WaitGroup

	mu sync.Mutex
	// In partition p, all numbers below acked[p] have been acknowledged.
	acked []int
	last  time.Time     // the time of the latest acknowledgement
	gap   time.Duration // the longest time without an acknowledgement
	err   error
}

// startLoad creates a topic with three replicas and min.insync.replicas=2, and starts producing to
// it.
func startLoad(t *testing.T, c *kit.Cluster, topic string, partitions int32) *load {
	t.Helper()
	l := &load{t: t, c: c, topic: topic, partitions: partitions, acked: make([]int, partitions)}
	l.client = clusterClient(t, c, kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		// Use short timeouts, because a paused broker never answers.
		kgo.ProduceRequestTimeout(2*time.Second), kgo.RequestTimeoutOverhead(time.Second))
	adm := kadm.NewClient(clusterClient(t, c)) // without the short timeouts
	two := "2"
	if _, err := adm.CreateTopic(kit.Context(t), partitions, 3, map[string]*string{"min.insync.replicas": &two}, topic); err != nil {
		t.Fatal(err)
	}
	awaitInSync(t, adm, topic, 3)
	ctx, cancel := context.WithCancel(t.Context())
	l.cancel, l.last = cancel, time.Now()
	for p := range partitions {
		l.wg.Go(func() { l.write(ctx, p) })
	}
	t.Cleanup(func() { l.cancel(); l.wg.Wait() })
	l.more(20)
	return l
}

// write produces consecutive numbers to a partition, and waits for each to be acknowledged.
func (l *load) write(ctx context.Context, partition int32) {
	tick := time.NewTicker(writeInterval)
	defer tick.Stop()
	for n := 0; ctx.Err() == nil; n++ {
		<-tick.C
		err := l.client.ProduceSync(context.WithoutCancel(ctx),
			&kgo.Record{Topic: l.topic, Partition: partition, Value: strconv.AppendInt(nil, int64(n), 10)}).FirstErr()
		l.mu.Lock()
		if err != nil {
			l.err = fmt.Errorf("partition %d, record %d: %w", partition, n, err)
			l.mu.Unlock()
			return
		}
		l.acked[partition] = n + 1
		now := time.Now()
		l.gap, l.last = max(l.gap, now.Sub(l.last)), now
		l.mu.Unlock()
	}
}

// more waits until n more records are acknowledged in every partition.
func (l *load) more(n int) {
	l.t.Helper()
	l.mu.Lock()
	want := make([]int, len(l.acked))
	for i, have := range l.acked {
		want[i] = have + n
	}
	l.mu.Unlock()
	kit.Eventually(l.t, func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		for p, have := range l.acked {
			if l.err != nil {
				return l.err
			}
			if have < want[p] {
				return fmt.Errorf("partition %d has %d acknowledged, want %d", p, have, want[p])
			}
		}
		return nil
	})
}

// longestGap returns the longest time without an acknowledgement since the previous call.
func (l *load) longestGap() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	gap := max(l.gap, time.Since(l.last))
	l.gap, l.last = 0, time.Now()
	return gap
}

// awaitWhole waits until every broker is there and every replica is in sync.
func (l *load) awaitWhole() {
	l.t.Helper()
	ctx := kit.Context(l.t)
	kit.Eventually(l.t, func() error { return kit.Whole(ctx, kadm.NewClient(l.client), len(l.c.Nodes)) })
}

// check stops the producers and reads all partitions. Every acknowledged record must be there
// exactly once and in order.
func (l *load) check() {
	l.t.Helper()
	l.more(5)
	l.cancel()
	l.wg.Wait()
	if l.err != nil {
		l.t.Fatal(l.err)
	}
	l.awaitWhole()
	total := 0
	for p := range l.partitions {
		records := kit.ReadPartition(l.t, l.c.Nodes[0].Addr, l.topic, p, -1)
		for i, r := range records {
			if string(r.Value) != strconv.Itoa(i) {
				l.t.Fatalf("partition %d: record %d is %s", p, i, r.Value)
			}
		}
		if len(records) < l.acked[p] {
			l.t.Fatalf("partition %d has %d records, %d were acknowledged", p, len(records), l.acked[p])
		}
		total += len(records)
	}
	l.t.Logf("%d records in %d partitions, each once and in order", total, l.partitions)
}
