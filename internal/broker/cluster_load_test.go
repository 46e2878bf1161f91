package broker

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Leaders change repeatedly while an idempotent producer and consumers work. No acknowledged record
// is lost, duplicated or out of order. The race detector runs this test too.
func TestLeaderChangesUnderLoadLoseNoRecord(t *testing.T) {
	c := startCluster(t, 3, 2*time.Second)
	const partitions = 4
	c.createTopic("t", partitions, 1, 2, 3)
	changes := kit.Size(12, 40)
	ctx, cancel := context.WithTimeout(context.Background(), kit.Patience)
	defer cancel()
	seeds := kgo.SeedBrokers(c.brokers[0].addr, c.brokers[1].addr, c.brokers[2].addr)
	pause := kgo.RetryBackoffFn(func(int) time.Duration { return 5 * time.Millisecond })
	producer, err := kgo.NewClient(seeds, pause, kgo.MetadataMinAge(10*time.Millisecond), kgo.DefaultProduceTopic("t"),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.MaxBufferedRecords(200))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	var sent [partitions]int
	var acked atomic.Int64
	done := make(chan struct{})
	go func() {
		defer close(done)
		for n := 0; n < 200*changes; n++ {
			p := n % partitions
			r := &kgo.Record{Partition: int32(p), Value: fmt.Appendf(nil, "%d", sent[p])}
			sent[p]++
			producer.Produce(ctx, r, func(_ *kgo.Record, err error) {
				if err != nil {
					t.Errorf("produce: %v", err)
					return
				}
				acked.Add(1)
			})
		}
	}()
	t.Logf("seed %d", kit.Seed())
	rnd := rand.New(rand.NewPCG(kit.Seed(), 2))
	for i := range changes {
		// One leader change at a time, so that the producer makes progress between them.
		kit.Until(t, "records are acknowledged", func() bool { return acked.Load() >= int64(200*i) })
		c.mu.Lock()
		r := metadata.NewPartitionChangeRecord()
		r.TopicID, r.PartitionID = topicID("t"), int32(rnd.IntN(partitions))
		isr := c.truth.Topic("t").Partitions[r.PartitionID].ISR
		r.Leader = isr[rnd.IntN(len(isr))]
		c.apply(r)
		c.mu.Unlock()
	}
	<-done
	if err := producer.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	consumer, err := kgo.NewClient(seeds, pause, kgo.MetadataMinAge(10*time.Millisecond),
		kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		t.Fatal(err)
	}
	defer consumer.Close()
	var got [partitions]int
	for n := 0; n < int(acked.Load()); {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if string(r.Value) != fmt.Sprint(got[r.Partition]) {
				t.Fatalf("partition %d: record %s follows %d", r.Partition, r.Value, got[r.Partition]-1)
			}
			got[r.Partition]++
			n++
		})
	}
	if got != sent {
		t.Errorf("%v were sent, %v read", sent, got)
	}
}
