package kit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Client connects a franz-go client to a broker until the test ends. When a request that changes
// the metadata returns, all running brokers that the kit has started in that cluster have the
// change.
func Client(t testing.TB, addr string, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	options = append([]kgo.Opt{
		kgo.SeedBrokers(addr),
		kgo.MetadataMinAge(50 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
		kgo.RequestRetries(250), // five seconds; by default a leader or coordinator would have 400 ms to get ready
		kgo.AlwaysRetryEOF(),    // a broker may stop before its first answer
		// The leader of a new topic may not know it yet. By default a record fails after five
		// tries, which here take about 150 ms.
		kgo.UnknownTopicRetries(-1),
		kgo.WithHooks(afterChanges{}),
	}, options...)
	// Use a dialer that makes franz-go retry refused connections, unless a custom dialer conflicts
	// with the caller's options, as it does with DialTLSConfig.
	if again := append([]kgo.Opt{kgo.Dialer(dialAgain)}, options...); kgo.ValidateOpts(again...) == nil {
		options = again
	}
	c, err := kgo.NewClient(options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// dialAgain makes a refused connection look like a broken connection, which franz-go retries.
// Otherwise franz-go gives up whenever it picks the same stopped broker twice in a row.
func dialAgain(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: 10 * time.Second}).DialContext(ctx, network, address)
	if errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ECONNRESET) {
		return nil, &net.OpError{Op: "dial", Net: network, Err: fmt.Errorf("%s: connection refused: %w", address, io.EOF)}
	}
	return conn, err
}

// CreateTopic creates a topic. config contains alternating keys and values.
func CreateTopic(t testing.TB, addr, topic string, partitions int, config ...string) {
	t.Helper()
	configs := map[string]*string{}
	for i := 0; i < len(config); i += 2 {
		configs[config[i]] = &config[i+1]
	}
	c := Client(t, addr)
	if _, err := kadm.NewClient(c).CreateTopic(Context(t), int32(partitions), 1, configs, topic); err != nil {
		t.Fatalf("create topic %s: %v", topic, err)
	}
}

// Produce sends records and waits for every acknowledgement.
func Produce(t testing.TB, c *kgo.Client, records ...*kgo.Record) {
	t.Helper()
	if err := c.ProduceSync(Context(t), records...).FirstErr(); err != nil {
		t.Fatalf("produce: %v", err)
	}
}

// ReadPartition reads a partition from its start until it has received a record at offset end-1 or
// later. If end is -1, it reads to the current log end.
func ReadPartition(t testing.TB, addr, topic string, partition int32, end int64, options ...kgo.Opt) []*kgo.Record {
	t.Helper()
	ctx := Context(t)
	c := Client(t, addr, append([]kgo.Opt{
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}),
	}, options...)...)
	defer c.Close()
	if end < 0 {
		// A new leader answers OFFSET_NOT_AVAILABLE until its followers have fetched (KIP-207).
		Retry(t, func() error {
			ends, err := kadm.NewClient(c).ListEndOffsets(ctx, topic)
			listed, found := ends.Lookup(topic, partition)
			if !found {
				listed.Err = cmp.Or[error](err, kerr.UnknownTopicOrPartition)
			}
			if listed.Err != nil {
				return fmt.Errorf("end of %s-%d: %w", topic, partition, listed.Err)
			}
			end = listed.Offset
			return nil
		})
	}
	var records []*kgo.Record
	for len(records) == 0 && end > 0 || len(records) > 0 && records[len(records)-1].Offset < end-1 {
		fetches := c.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("read %s-%d up to %d: have %d records: %v", topic, partition, end, len(records), ctx.Err())
		}
		fetches.EachError(func(_ string, p int32, err error) {
			if !kerr.IsRetriable(err) && !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("read %s-%d: %v", topic, p, err)
			}
		})
		records = append(records, fetches.Records()...)
	}
	return records
}

// Codecs are the compression codecs by name.
var Codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

// Whole returns an error unless the cluster has the given number of brokers, every partition has a
// leader, and all replicas are in sync.
func Whole(ctx context.Context, admin *kadm.Client, brokers int) error {
	m, err := admin.Metadata(ctx)
	if err != nil {
		return err
	}
	if len(m.Brokers) != brokers {
		return fmt.Errorf("%d brokers", len(m.Brokers))
	}
	for name, t := range m.Topics {
		if t.Err != nil {
			return fmt.Errorf("%s: %w", name, t.Err)
		}
		for _, p := range t.Partitions {
			if p.Err != nil || p.Leader < 0 || len(p.ISR) != len(p.Replicas) {
				return fmt.Errorf("%s-%d: leader %d, ISR %v of %v: %v", name, p.Partition, p.Leader, p.ISR, p.Replicas, p.Err)
			}
		}
	}
	return nil
}

// AwaitWhole waits until [Whole] returns no error.
func AwaitWhole(t testing.TB, admin *kadm.Client, brokers int) {
	t.Helper()
	Eventually(t, func() error { return Whole(Context(t), admin, brokers) })
}
