package distant

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/bench/harness"
	"gregor/bench/load"
)

// recordCPU is the processor time of all brokers for one record.
const recordCPU = "CPU µs/record"

// client returns a franz-go client for a variation, with the defaults of the Java client. The
// client is closed when the case ends.
func (r *run) client(v variation, more ...kgo.Opt) (*kgo.Client, error) {
	seeds, dial := r.Addrs(), new(net.Dialer).DialContext
	if v.farClient {
		dial = r.network.Hosts[brokers].Dial
	}
	if v.tls {
		seeds, dial = []string{fmt.Sprintf("%s:%d", r.host(1).Addr, r.tlsPort)}, withTLS(dial)
	}
	c, err := kgo.NewClient(slices.Concat([]kgo.Opt{
		kgo.SeedBrokers(seeds...), kgo.Dialer(dial), kgo.DisableClientMetrics(), kgo.MetadataMinAge(retryBackoff),
		kgo.ProducerBatchMaxBytes(16 << 10), kgo.ProducerLinger(5 * time.Millisecond), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MaxBufferedBytes(32 << 20), kgo.MaxBufferedRecords(100_000), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.FetchMaxWait(500 * time.Millisecond), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	}, v.options, more)...)
	if err == nil {
		context.AfterFunc(r.ctx, c.Close)
	}
	return c, err
}

type dialer = func(ctx context.Context, network, address string) (net.Conn, error)

func withTLS(dial dialer) dialer {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return tls.Client(conn, &tls.Config{InsecureSkipVerify: true}), nil //nolint:gosec // the handshake is not what is measured
	}
}

// createFor creates the topic of a variation, and then makes syncs slow if the variation asks so.
func (r *run) createFor(v variation, replicas int, defaults ...string) (topic, error) {
	config := slices.Clone(v.topic)
	for pair := range slices.Chunk(defaults, 2) {
		if !slices.Contains(v.topic, pair[0]) {
			config = append(config, pair...)
		}
	}
	t, err := r.createEmpty(cmp.Or(v.partitions, 6), spread(replicas), config...)
	if err == nil && v.slowSyncs {
		err = r.slowSyncs()
	}
	return t, err
}

// texts returns different values that compress to about a quarter, 4 MB in all or at least four.
func texts(bytes int) [][]byte {
	all := make([][]byte, min(max(4e6/bytes, 4), 10_000))
	for i := range all {
		for len(all[i]) < bytes {
			all[i] = fmt.Appendf(all[i], `{"id":"%s","kind":"shipment","state":"left the warehouse","carrier":"post"}`,
				hex.EncodeToString(load.Random(10)))
		}
		all[i] = all[i][:bytes]
	}
	return all
}

// progress counts the records of a client that runs in the background, and keeps its first error.
type progress struct {
	records atomic.Int64
	failure atomic.Pointer[error]
}

func (p *progress) add(records int, err error) {
	if err != nil {
		p.failure.CompareAndSwap(nil, &err)
		return
	}
	p.records.Add(int64(records))
}

func (p *progress) err() error {
	if err := p.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// rate returns the figures of the records that are counted while work runs.
func (r *run) rate(p *progress, work func() error) (harness.Figures, error) {
	stop, before := r.Measured(), p.records.Load()
	err := work()
	if err == nil { // a slow case may need longer for its first record
		err = r.poll(func() (bool, error) { return p.records.Load() > before, p.err() })
	}
	used, records := stop(), float64(p.records.Load()-before)
	return harness.Figures{harness.Records: records / used.Elapsed.Seconds(), recordCPU: 1000 * harness.Ms(used.Server) / records},
		errors.Join(err, p.err())
}

// waitOneRound waits for the time of a round.
func (r *run) waitOneRound() error { return load.Sleep(r.ctx, r.Time) }
