package upgrade

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
)

// loadName is the topic, the group and the transactional id of the load.
const loadName = "load"

// load is an idempotent producer on partitions 0 to 2, a transactional one on 3 to 5, and a group
// that reads both. Each partition gets the numbers from 0 on. No client is restarted, and none may
// get an error.
type load struct {
	*site
	sent, read [6]atomic.Int64
	stopping   atomic.Bool
	producers  sync.WaitGroup
	end        func()
}

func startLoad(s *site) *load {
	s.tool("topics", "--create --partitions 6 --topic "+loadName)
	s.awaitReplicas()
	idempotent, transactional := s.connect(), s.connect(kgo.TransactionalID(loadName))
	member := s.connect(kgo.ConsumerGroup(loadName), kgo.ConsumeTopics(loadName), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(100*time.Millisecond), kgo.AutoCommitInterval(100*time.Millisecond), kgo.HeartbeatInterval(200*time.Millisecond))
	ctx, cancel := context.WithCancel(s.t.Context())
	var consumer sync.WaitGroup
	l := &load{site: s}
	l.end = sync.OnceFunc(func() {
		cancel()
		idempotent.Close()
		transactional.Close()
		l.producers.Wait()
		consumer.Wait()
		member.Close()
	})
	s.t.Cleanup(l.end)

	l.repeat(ctx, l.sent[:3], func(value string) error { return write(ctx, idempotent, 0, value) })
	transact := func(value string, end kgo.TransactionEndTry) error {
		return errors.Join(transactional.BeginTransaction(), write(ctx, transactional, 3, value), transactional.EndTransaction(ctx, end))
	}
	l.repeat(ctx, l.sent[3:], func(value string) error {
		return errors.Join(transact("aborted", kgo.TryAbort), transact(value, kgo.TryCommit))
	})
	consumer.Go(func() { l.consume(ctx, member) })
	l.awaitProgress()
	return l
}

// write sends a value to three partitions.
func write(ctx context.Context, c *kgo.Client, first int32, value string) error {
	var records []*kgo.Record
	for p := first; p < first+3; p++ {
		records = append(records, &kgo.Record{Topic: loadName, Partition: p, Value: []byte(value)})
	}
	return c.ProduceSync(ctx, records...).FirstErr()
}

func (l *load) repeat(ctx context.Context, sent []atomic.Int64, send func(value string) error) {
	l.producers.Go(func() {
		for n, tick := 0, time.Tick(10*time.Millisecond); !l.stopping.Load(); n++ {
			if err := send(strconv.Itoa(n)); err != nil {
				if ctx.Err() == nil {
					l.t.Errorf("a producer failed at number %d: %v", n, err)
				}
				return
			}
			for i := range sent {
				sent[i].Add(1)
			}
			<-tick
		}
	})
}

func (l *load) consume(ctx context.Context, member *kgo.Client) {
	for fetches := member.PollFetches(ctx); ctx.Err() == nil; fetches = member.PollFetches(ctx) {
		if err := fetches.Err(); err != nil {
			l.t.Errorf("the consumer failed: %v", err)
			return
		}
		for r := range fetches.RecordsAll() {
			if want := l.read[r.Partition].Add(1) - 1; string(r.Value) != fmt.Sprint(want) {
				l.t.Errorf("the consumer expects number %d and gets %s", want, kit.ShowRecord(r))
				return
			}
		}
	}
}

// awaitProgress waits until the consumer has read, from every partition, some records that were
// produced after this call.
func (l *load) awaitProgress() {
	l.t.Helper()
	l.awaitConsumer(3)
}

func (l *load) awaitConsumer(ahead int64) {
	l.t.Helper()
	var want [len(l.sent)]int64
	for p := range want {
		want[p] = l.sent[p].Load() + ahead
	}
	kit.Eventually(l.t, func() error {
		if l.t.Failed() {
			l.t.FailNow()
		}
		for p := range want {
			if read := l.read[p].Load(); read < want[p] {
				return fmt.Errorf("the load is stuck: partition %d has %d records, and %d are read", p, l.sent[p].Load(), read)
			}
		}
		return nil
	})
}

// finish stops the producers, and waits until each record is read.
func (l *load) finish() {
	l.t.Helper()
	l.awaitProgress()
	l.stopping.Store(true)
	l.producers.Wait()
	l.awaitConsumer(0)
	l.end()
	l.t.Logf("read once and in order: %d idempotent records, %d transactions", 3*l.sent[0].Load(), l.sent[3].Load())
}
