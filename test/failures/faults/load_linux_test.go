package faults

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// load is a workload of continuously running producers, and a consumer group that reads their
// records.
type load struct {
	t       testing.TB
	c       *cluster
	ctx     context.Context
	cancel  context.CancelFunc
	work    sync.WaitGroup
	writers []*writer
	members []*member

	total  atomic.Int64 // acknowledged records
	ending atomic.Bool  // the writers begin no more records
}

// writer is an idempotent producer with acks=all. It writes increasing numbers to the partitions,
// round-robin.
type writer struct {
	id     int
	client *kgo.Client

	mu sync.Mutex
	// acked contains the sequence numbers of each partition's records, in the order of their
	// acknowledgements.
	acked  [partitions][]int64
	failed int
}

// member is a consumer in the group. It commits the offsets of the records that it has read.
type member struct {
	client *kgo.Client
	mu     sync.Mutex
	seen   map[string]int // how often each value was read; rebalances cause repeats
}

const (
	writersCount = 3
	membersCount = 2
	inFlight     = 200 // the maximum number of unacknowledged records per writer
)

// pause is the time between two records of a writer.
var pause = kit.Size(10*time.Millisecond, 3*time.Millisecond)

// startLoad starts the clients. Stop them before the brokers, so that the consumers can leave their
// group.
func startLoad(t testing.TB, c *cluster) *load {
	t.Helper()
	l := &load{t: t, c: c}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	for id := range writersCount {
		w := &writer{id: id, client: kit.Client(t, "", c.options(kgo.RecordPartitioner(kgo.ManualPartitioner()),
			kgo.MaxBufferedRecords(inFlight), kgo.ProducerLinger(0),
			kgo.RetryTimeout(10*time.Minute), kgo.RequestTimeoutOverhead(3*time.Second),
			kgo.ConnIdleTimeout(time.Minute), kgo.UnknownTopicRetries(-1), kgo.AlwaysRetryEOF())...)}
		l.writers = append(l.writers, w)
		l.work.Go(func() { l.write(w) })
	}
	for range membersCount {
		m := &member{seen: map[string]int{}, client: kit.Client(t, "", c.options(kgo.ConsumerGroup(groupName), kgo.ConsumeTopics(topic),
			kgo.DisableAutoCommit(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
			kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(time.Second),
			kgo.FetchMaxWait(500*time.Millisecond), kgo.RequestTimeoutOverhead(3*time.Second))...)}
		l.members = append(l.members, m)
		l.work.Go(func() { l.read(m) })
	}
	return l
}

func (l *load) write(w *writer) {
	tick := time.NewTicker(pause)
	defer tick.Stop()
	for n := int64(0); !l.ending.Load(); n++ {
		p := int32(n % partitions)
		r := &kgo.Record{Topic: topic, Partition: p, Value: fmt.Appendf(nil, "%d-%d", w.id, n)}
		if l.c.distant {
			// With a large key that does not compress, a follower that returns has megabytes to
			// copy.
			r.Key = make([]byte, 1000)
			rand.Read(r.Key)
		}
		w.client.Produce(l.ctx, r, func(r *kgo.Record, err error) {
			w.mu.Lock()
			defer w.mu.Unlock()
			if err != nil {
				w.failed++
				if l.ctx.Err() == nil && w.failed < 10 {
					l.t.Logf("a record was not acknowledged: %s: %v", r.Value, err)
				}
				return
			}
			w.acked[r.Partition] = append(w.acked[r.Partition], n)
			l.total.Add(1)
		})
		select {
		case <-l.ctx.Done():
			return
		case <-tick.C:
		}
	}
}

func (l *load) read(m *member) {
	for l.ctx.Err() == nil {
		fetches := m.client.PollFetches(l.ctx)
		m.mu.Lock()
		fetches.EachRecord(func(r *kgo.Record) { m.seen[string(r.Value)]++ })
		m.mu.Unlock()
		ctx, cancel := context.WithTimeout(l.ctx, 5*time.Second)
		// If the commit fails, the partition's next owner reads the records again.
		_ = m.client.CommitUncommittedOffsets(ctx)
		cancel()
	}
}

func (l *load) done() int64 { return l.total.Load() }

// progress waits until n more records are acknowledged.
func (l *load) progress(n int64) time.Duration {
	l.t.Helper()
	began, goal := time.Now(), l.total.Load()+n
	kit.Until(l.t, "more records are acknowledged", func() bool { return l.total.Load() >= goal })
	return time.Since(began)
}

func (l *load) stop() {
	l.cancel()
	l.work.Wait()
	for _, m := range l.members {
		m.client.Close()
	}
}

// finish checks that all acknowledged records are in the log and were read by the group, and then
// stops the load.
func (l *load) finish() {
	t := l.t
	t.Helper()
	// Wait for the records in flight to be acknowledged, and then for the group to read everything.
	// A writer that went on would always have records in flight if the nodes are distant.
	l.ending.Store(true)
	for _, w := range l.writers {
		ctx, cancel := context.WithTimeout(l.ctx, kit.Patience)
		_ = w.client.Flush(ctx)
		cancel()
	}
	written := l.readBack()
	kit.Until(t, "the group has read everything", func() bool { return l.unread(written) == "" })
	l.stop()
}

func (l *load) check() { l.readBack() }

// readBack reads every partition, and compares its records with the acknowledged ones. It returns
// every acknowledged value.
func (l *load) readBack() (acknowledged []string) {
	t := l.t
	t.Helper()
	type ack struct {
		writer int
		n      int64
	}
	for p := range int32(partitions) {
		var want []ack
		for _, w := range l.writers {
			w.mu.Lock()
			for _, n := range w.acked[p] {
				want = append(want, ack{w.id, n})
			}
			w.mu.Unlock()
		}
		there, last := map[ack]int64{}, map[int]int64{}
		for _, r := range kit.ReadPartition(t, "", topic, p, -1, l.c.options()...) {
			id, n := parse(t, r.Value)
			if before, twice := there[ack{id, n}]; twice {
				t.Errorf("partition %d has %s twice, at offsets %d and %d", p, r.Value, before, r.Offset)
			}
			there[ack{id, n}] = r.Offset
			if before, ok := last[id]; ok && n < before {
				t.Errorf("partition %d has %s at offset %d behind %d of the same writer", p, r.Value, r.Offset, before)
			}
			last[id] = n
		}
		for _, a := range want {
			value := fmt.Sprintf("%d-%d", a.writer, a.n)
			acknowledged = append(acknowledged, value)
			if _, ok := there[a]; !ok {
				t.Errorf("partition %d has lost %s, which was acknowledged", p, value)
			}
		}
	}
	if t.Failed() {
		t.FailNow()
	}
	return acknowledged
}

func parse(t testing.TB, value []byte) (writer int, n int64) {
	a, b, ok := strings.Cut(string(value), "-")
	writer, err := strconv.Atoi(a)
	n, err2 := strconv.ParseInt(b, 10, 64)
	if err = errors.Join(err, err2); err != nil || !ok {
		t.Fatalf("a record that nobody wrote: %q", value)
	}
	return writer, n
}

// unread returns the first of the values that no group member has read, or "".
func (l *load) unread(values []string) string {
	for _, m := range l.members {
		m.mu.Lock()
		defer m.mu.Unlock()
	}
	i := slices.IndexFunc(values, func(v string) bool {
		return !slices.ContainsFunc(l.members, func(m *member) bool { return m.seen[v] > 0 })
	})
	if i < 0 {
		return ""
	}
	return values[i]
}

func (l *load) groupMoves() { groupMoves(l.t, l.c, groupName) }

// groupMoves waits until the group's committed offsets have advanced.
func groupMoves(t testing.TB, c *cluster, group string) {
	t.Helper()
	sum := func() (n int64) {
		offsets, err := c.admin.FetchOffsets(kit.Context(t), group)
		if err != nil {
			return -1
		}
		offsets.Each(func(o kadm.OffsetResponse) { n += o.At })
		return n
	}
	before := int64(-1)
	kit.Until(t, "a broker knows the offsets of the group", func() bool { before = sum(); return before >= 0 })
	kit.Until(t, "the group commits", func() bool { return sum() > before })
}
