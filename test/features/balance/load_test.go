package balance

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// repeat calls step(ctx) in the background at the given interval. The returned function stops the
// loop after one last call. The first error fails the test.
func repeat(t *testing.T, interval time.Duration, step func(context.Context) error) (stop func()) {
	stopping := make(chan struct{})
	result := make(chan error, 1)
	go func() {
		tick := time.NewTicker(interval)
		defer tick.Stop()
		var err error
		for last := false; !last && err == nil; {
			select {
			case <-stopping:
				last = true
			case <-tick.C:
			}
			ctx, cancel := context.WithTimeout(context.Background(), kit.Patience)
			err = step(ctx)
			cancel()
		}
		result <- err
	}()
	stop = sync.OnceFunc(func() {
		close(stopping)
		err := <-result
		if err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	return stop
}

// startLoad writes to all partitions of a topic with acks=all, until stop is called. No write may
// fail, and stop checks that every acknowledged record can be read.
func (c *cluster) startLoad(t *testing.T, topic string, partitions int) (stop func()) {
	t.Helper()
	producer := kit.Client(t, c.Node(1).Addr, kgo.SeedBrokers(c.Addrs()...),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	type place struct {
		partition int32
		offset    int64
	}
	written := map[place]string{}
	stopWriting := repeat(t, 20*time.Millisecond, func(ctx context.Context) error {
		var records []*kgo.Record
		for partition := range int32(partitions) {
			records = append(records, &kgo.Record{Topic: topic, Partition: partition, Value: fmt.Append(nil, len(written), "/", partition)})
		}
		err := producer.ProduceSync(ctx, records...).FirstErr()
		if err != nil {
			return fmt.Errorf("a write with acks=all has failed: %w", err)
		}
		for _, r := range records {
			written[place{r.Partition, r.Offset}] = string(r.Value)
		}
		return nil
	})
	return func() {
		t.Helper()
		stopWriting()
		consumer := kit.Client(t, c.Node(1).Addr, kgo.SeedBrokers(c.Addrs()...),
			kgo.ConsumeTopics(topic), kgo.FetchMaxWait(100*time.Millisecond))
		defer consumer.Close()
		ctx := kit.Context(t)
		for len(written) > 0 {
			fetches := consumer.PollFetches(ctx)
			if ctx.Err() != nil {
				t.Fatalf("%d acknowledged records of %s cannot be read", len(written), topic)
			}
			for _, r := range fetches.Records() {
				at := place{r.Partition, r.Offset}
				if written[at] == string(r.Value) {
					delete(written, at)
				}
			}
		}
	}
}

// watchInSync polls the metadata until stop is called. It fails the test if the ISR of any
// partition is smaller than the given minimum.
func (c *cluster) watchInSync(t *testing.T, least int) (stop func()) {
	return repeat(t, 20*time.Millisecond, func(ctx context.Context) error {
		resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.kafka)
		if err != nil {
			return err
		}
		for name, p := range layoutOf(resp) {
			if len(p.ISR) < least {
				return fmt.Errorf("%s has only %v of %v in sync, want at least %d", name, p.ISR, p.Replicas, least)
			}
		}
		return nil
	})
}
