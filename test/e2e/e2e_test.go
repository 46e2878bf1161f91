// Package e2e uses a broker as users do: a process, its scripts, a Go program, several clients at
// once. Its tests need nothing but Go.
package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// TestMain lets more tests run at once than there are processors, because most of their time is
// waiting. -parallel overrides it.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", "10"); err != nil {
		panic(err)
	}
	kit.Main(m)
}

// parallelInGate calls t.Parallel, except in a soak run. In a soak run the tests check timings,
// which parallel tests would distort.
func parallelInGate(t *testing.T) {
	if !kit.Soak() {
		t.Parallel()
	}
}

// TestProduceAndConsume writes with every codec, restarts the broker, and reads the same records.
func TestProduceAndConsume(t *testing.T) {
	s := kit.Start(t, kit.Options{})
	want := map[string][]*kgo.Record{}
	for _, codec := range slices.Sorted(maps.Keys(kit.Codecs)) {
		topic := "codec-" + codec
		kit.CreateTopic(t, s.Addr, topic, 1)
		c := kit.Client(t, s.Addr, kgo.ProducerBatchCompression(kit.Codecs[codec]))
		for i := range 500 {
			want[topic] = append(want[topic], &kgo.Record{Topic: topic, Key: fmt.Appendf(nil, "k%d", i%5),
				Value:   []byte(strings.Repeat(codec, i%40)),
				Headers: []kgo.RecordHeader{{Key: "i", Value: fmt.Append(nil, i)}, {Key: "null"}}})
		}
		want[topic] = append(want[topic], &kgo.Record{Topic: topic}) // null key, null value
		kit.Produce(t, c, want[topic]...)
	}
	for range 2 {
		for _, topic := range slices.Sorted(maps.Keys(want)) {
			kit.SameRecords(t, want[topic], kit.ReadPartition(t, s.Addr, topic, 0, -1))
		}
		if err := s.Stop(); err != nil {
			t.Fatal(err)
		}
		s.Restart(t)
	}
}

// The broker must accept records just below the default message.max.bytes, and refuse a larger one.
func TestLargeRecords(t *testing.T) {
	s := kit.Start(t, kit.Options{})
	kit.CreateTopic(t, s.Addr, "large", 1)
	c := kit.Client(t, s.Addr, kgo.ProducerBatchMaxBytes(4_000_000), kgo.ProducerBatchCompression(kgo.NoCompression()))
	var want []*kgo.Record
	for i := range 5 {
		want = append(want, &kgo.Record{Topic: "large", Value: []byte(strings.Repeat(fmt.Sprint(i), 1_000_000))})
		kit.Produce(t, c, want[i])
	}
	err := c.ProduceSync(kit.Context(t), &kgo.Record{Topic: "large", Value: make([]byte, 2_000_000)}).FirstErr()
	if !errors.Is(err, kerr.MessageTooLarge) {
		t.Errorf("a record of 2 MB: %v, want %v", err, kerr.MessageTooLarge)
	}
	// A consumer must get a record even if it exceeds the fetch size limits.
	kit.SameRecords(t, want, kit.ReadPartition(t, s.Addr, "large", 0, -1, kgo.FetchMaxPartitionBytes(1000), kgo.FetchMaxBytes(1000)))
}

// A fetch that waits at the end of a log must return as soon as a record arrives, and not only
// after fetch.max.wait.ms.
func TestLongPoll(t *testing.T) {
	s := kit.Start(t, kit.Options{})
	kit.CreateTopic(t, s.Addr, "polled", 1)
	consumer := kit.Client(t, s.Addr, kgo.ConsumeTopics("polled"),
		kgo.FetchMaxWait(time.Hour), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	producer := kit.Client(t, s.Addr)
	ctx := kit.Context(t)
	start := time.Now()
	for i := range 20 {
		kit.Produce(t, producer, &kgo.Record{Topic: "polled", Value: fmt.Append(nil, i)})
		records := consumer.PollFetches(ctx).Records()
		if len(records) != 1 || string(records[0].Value) != fmt.Sprint(i) {
			t.Fatalf("poll %d: %d records, %v", i, len(records), ctx.Err())
		}
	}
	kit.AtMost(t, "sending and receiving 20 records", time.Since(start), 10*time.Second)
}

// Members join and leave a group while records are produced. Every record must be consumed. After
// all members have left cleanly, the group must be empty and have no lag.
func TestGroup(t *testing.T) {
	for name, balancer := range map[string]kgo.GroupBalancer{
		"range": kgo.RangeBalancer(), "cooperative-sticky": kgo.CooperativeStickyBalancer(),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := kit.Start(t, kit.Options{})
			kit.CreateTopic(t, s.Addr, "shared", 6)
			g := newGathering()
			// Send records to every partition. Once they are all consumed, the rebalance must be
			// complete, and its generation must be in __consumer_offsets. Only then does a member
			// leave. If it left during a rebalance, the restarted broker would keep it in the group
			// until its session expired.
			producer := kit.Client(t, s.Addr, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
			sent := 0
			send := func() {
				for range kit.Size(60, 300) {
					kit.Produce(t, producer, &kgo.Record{Topic: "shared", Value: fmt.Append(nil, sent)})
					sent++
				}
			}
			stops := []func(){}
			for range 3 {
				stops = append(stops, g.member(t, s.Addr, kgo.Balancers(balancer)))
				send()
				g.wait(t, sent)
			}
			stops[0]()
			send()
			g.wait(t, sent)
			if err := s.Stop(); err != nil {
				t.Fatal(err)
			}
			s.Restart(t)
			send()
			g.wait(t, sent)
			stops[1]()
			stops[2]()

			admin := kadm.NewClient(kit.Client(t, s.Addr))
			var l kadm.DescribedGroupLag
			kit.Retry(t, func() error {
				lags, err := admin.Lag(kit.Context(t), "gathering")
				l = lags["gathering"]
				return errors.Join(err, l.Error())
			})
			if l.State != "Empty" || l.Lag.Total() != 0 {
				t.Errorf("after all members left the group is %s with a lag of %d", l.State, l.Lag.Total())
			}
		})
	}
}

// gathering collects what the members of one group consume.
type gathering struct {
	mu   sync.Mutex
	seen map[string]int
}

func newGathering() *gathering {
	return &gathering{seen: map[string]int{}}
}

func (g *gathering) member(t *testing.T, addr string, options ...kgo.Opt) (stop func()) {
	c := kit.Client(t, addr, append(options, kgo.ConsumerGroup("gathering"), kgo.ConsumeTopics("shared"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.HeartbeatInterval(100*time.Millisecond), kgo.AutoCommitMarks())...)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			records := c.PollFetches(ctx).Records()
			g.mu.Lock()
			for _, r := range records {
				g.seen[string(r.Value)]++
			}
			g.mu.Unlock()
			c.MarkCommitRecords(records...)
		}
	}()
	stop = sync.OnceFunc(func() {
		cancel()
		<-done
		ctx, cancel := context.WithTimeout(context.Background(), kit.Patience)
		defer cancel()
		if err := c.CommitMarkedOffsets(ctx); err != nil {
			t.Errorf("commit: %v", err)
		}
		c.Close()
	})
	t.Cleanup(stop)
	return stop
}

func (g *gathering) wait(t *testing.T, want int) {
	t.Helper()
	kit.Eventually(t, func() error {
		g.mu.Lock()
		defer g.mu.Unlock()
		if len(g.seen) != want {
			return fmt.Errorf("consumed %d of %d records", len(g.seen), want)
		}
		return nil
	})
}

// Producing to an unknown topic must create it automatically, with num.partitions partitions.
func TestAutomaticTopic(t *testing.T) {
	s := kit.Start(t, kit.Options{Extra: []string{"num.partitions=3"}})
	c := kit.Client(t, s.Addr, kgo.AllowAutoTopicCreation())
	kit.Produce(t, c, &kgo.Record{Topic: "on-demand", Value: []byte("v")})
	topics, err := kadm.NewClient(c).ListTopics(kit.Context(t), "on-demand")
	if err != nil || len(topics["on-demand"].Partitions) != 3 {
		t.Errorf("%v, %v: want a topic of three partitions", topics, err)
	}
}

// When a partition exceeds retention.bytes, its oldest segments are deleted, and its log start
// offset advances.
func TestRetention(t *testing.T) {
	s := kit.Start(t, kit.Options{
		Extra: []string{"log.retention.check.interval.ms=100", "log.initial.task.delay.ms=100", "log.segment.delete.delay.ms=100"},
	})
	kit.CreateTopic(t, s.Addr, "short", 1, "retention.bytes", "1000000", "segment.bytes", "1048576")
	c := kit.Client(t, s.Addr, kgo.ProducerBatchCompression(kgo.NoCompression()))
	for range 40 {
		kit.Produce(t, c, &kgo.Record{Topic: "short", Value: make([]byte, 100_000)})
	}
	admin := kadm.NewClient(c)
	ctx := kit.Context(t)
	kit.Until(t, "the log starts at offset 20 or later", func() bool {
		starts, err := admin.ListStartOffsets(ctx, "short")
		if err != nil {
			t.Fatal(err)
		}
		start, _ := starts.Lookup("short", 0)
		return start.Offset >= 20
	})
	if got := kit.ReadPartition(t, s.Addr, "short", 0, -1); got[len(got)-1].Offset != 39 {
		t.Errorf("the last record has offset %d", got[len(got)-1].Offset)
	}
}

// `gregor topics --list` prints the topics sorted by name.
func TestTopicsAreListedInOrder(t *testing.T) {
	s := kit.Start(t, kit.Options{})
	names := []string{"c", "a", "b"}
	for _, name := range names {
		kit.CreateTopic(t, s.Addr, name, 1)
	}
	slices.Sort(names)
	result := kit.Tool(kit.Context(t), t, "", "topics", "--list", "--bootstrap-server", s.Addr)
	if got := strings.Fields(result.Stdout); !slices.Equal(got, names) {
		t.Errorf("topics --list printed %q (%s)", got, result.Stderr)
	}
}
