package interop

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// await retries a request until it succeeds, and returns how long that took. It is meant for
// clusters in which nodes fail. Unlike kit.Eventually, it puts a timeout on each attempt, and it
// waits long enough for a failover of Apache Kafka.
func await(t *testing.T, what string, attempt func(context.Context) error) time.Duration {
	t.Helper()
	began := time.Now()
	err := kit.Poll(2*kit.Patience, func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
		defer cancel()
		return attempt(ctx)
	})
	if err != nil {
		t.Fatalf("waited in vain: %s: %v", what, err)
	}
	return time.Since(began)
}

// numbers is a background workload. It produces numbers to a topic, and reads them with a consumer
// group.
type numbers struct {
	t      *testing.T
	cancel context.CancelFunc
	work   sync.WaitGroup
	acked  atomic.Int64
	seen   atomic.Int64

	mu     sync.Mutex
	values map[string]bool // the values whose writes were acknowledged
	read   map[string]bool
}

func startNumbers(t *testing.T, seeds []string, topic string) *numbers {
	ctx, cancel := context.WithCancel(context.Background())
	l := &numbers{t: t, cancel: cancel, values: map[string]bool{}, read: map[string]bool{}}
	t.Cleanup(func() { cancel(); l.work.Wait() })
	dial := kgo.Dialer((&net.Dialer{Timeout: 2 * time.Second}).DialContext)
	writer := kit.Client(t, "", kgo.SeedBrokers(seeds...), kgo.DefaultProduceTopic(topic),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), dial,
		kgo.MaxBufferedRecords(100), kgo.RequestTimeoutOverhead(3*time.Second), kgo.RetryTimeout(5*time.Minute))
	reader := kit.Client(t, "", kgo.SeedBrokers(seeds...), kgo.ConsumerGroup("readers"),
		kgo.ConsumeTopics(topic), dial, kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(time.Second),
		kgo.RequestTimeoutOverhead(3*time.Second), kgo.AutoCommitInterval(time.Second))
	l.work.Go(func() {
		tick := time.NewTicker(5 * time.Millisecond)
		defer tick.Stop()
		for n := 0; ; n++ {
			writer.Produce(ctx, kgo.StringRecord(strconv.Itoa(n)), func(r *kgo.Record, err error) {
				if err != nil {
					return
				}
				l.mu.Lock()
				l.values[string(r.Value)] = true
				l.mu.Unlock()
				l.acked.Add(1)
			})
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
		}
	})
	l.work.Go(func() {
		for ctx.Err() == nil {
			reader.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
				l.mu.Lock()
				l.read[string(r.Value)] = true
				l.mu.Unlock()
				l.seen.Add(1)
			})
		}
	})
	return l
}

// goesOn waits until 100 more records have been acknowledged and consumed.
func (l *numbers) goesOn(what string) {
	l.t.Helper()
	acked, seen := l.acked.Load()+100, l.seen.Load()+100
	took := await(l.t, "after "+what+" more is written and read", func(context.Context) error {
		if a, s := l.acked.Load(), l.seen.Load(); a < acked || s < seen {
			return fmt.Errorf("acknowledged %d of %d, seen %d of %d", a, acked, s, seen)
		}
		return nil
	})
	l.t.Logf("%s: 100 more acknowledged and seen after %v", what, took.Round(time.Millisecond))
}

// finish waits until the consumer group has read every acknowledged record.
func (l *numbers) finish() {
	l.t.Helper()
	l.mu.Lock()
	acked := make([]string, 0, len(l.values))
	for v := range l.values {
		acked = append(acked, v)
	}
	l.mu.Unlock()
	await(l.t, "the group reads everything", func(context.Context) error {
		l.mu.Lock()
		defer l.mu.Unlock()
		for _, v := range acked {
			if !l.read[v] {
				return fmt.Errorf("%s was acknowledged and not seen", v)
			}
		}
		return nil
	})
	l.t.Logf("%d records acknowledged and read", len(acked))
}
