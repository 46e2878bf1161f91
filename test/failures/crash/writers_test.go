package crash

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// place is a partition that a test writes.
type place struct {
	topic     string
	partition int32
}

func (p place) String() string { return fmt.Sprintf("%s-%d", p.topic, p.partition) }

// number returns the sequence number in a record's key, or -1 if the key is not a number.
func number(r *kgo.Record) int {
	n, err := strconv.Atoi(string(r.Key))
	if err != nil {
		return -1
	}
	return n
}

// writers runs one idempotent producer per partition. Each producer numbers its records, and uses
// its own compression codec.
type writers struct {
	mu     sync.Mutex
	acked  []int // the number of acknowledged records per partition
	failed error
	paused chan struct{} // closed when the pause ends; nil: there is none
	change chan struct{}
	cancel context.CancelFunc
	done   sync.WaitGroup
}

func startWriters(t *testing.T, addr string, places []place) *writers {
	ctx, cancel := context.WithCancel(context.Background())
	w := &writers{acked: make([]int, len(places)), change: make(chan struct{}, 1), cancel: cancel}
	codecs := slices.Sorted(maps.Keys(kit.Codecs))
	for i, p := range places {
		c := kit.Client(t, addr, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RequiredAcks(kgo.AllISRAcks()),
			kgo.StopProducerOnDataLossDetected(), kgo.ProducerBatchCompression(kit.Codecs[codecs[i%len(codecs)]]),
			kgo.MaxBufferedRecords(100), kgo.ProducerLinger(0), kgo.RecordRetries(1_000_000))
		w.done.Go(func() { w.write(ctx, c, i, p) })
	}
	t.Cleanup(func() { cancel(); w.done.Wait() })
	return w
}

func (w *writers) write(ctx context.Context, c *kgo.Client, at int, p place) {
	payload := make([]byte, 2000)
	for i := range payload {
		payload[i] = byte(i * 7)
	}
	for i := 0; w.mayWrite(ctx); i++ {
		record := &kgo.Record{
			Topic: p.topic, Partition: p.partition, Key: strconv.AppendInt(nil, int64(i), 10), Value: payload[:i*31%len(payload)],
		}
		// Do not pass ctx, because records in flight must still be delivered after the loop is
		// cancelled.
		c.Produce(context.Background(), record, func(r *kgo.Record, err error) {
			w.mu.Lock()
			defer w.mu.Unlock()
			switch {
			case err != nil:
				w.failed = errors.Join(w.failed, fmt.Errorf("%v, record %s: %w", p, r.Key, err))
			case r.Offset != int64(number(r)):
				w.failed = errors.Join(w.failed, fmt.Errorf("%v, record %s was acknowledged at offset %d", p, r.Key, r.Offset))
			default:
				w.acked[at] = number(r) + 1
			}
			select {
			case w.change <- struct{}{}:
			default:
			}
		})
	}
	ctx, cancel := context.WithTimeout(context.Background(), kit.Patience)
	defer cancel()
	if err := c.Flush(ctx); err != nil {
		w.mu.Lock()
		w.failed = errors.Join(w.failed, fmt.Errorf("%v, last records: %w", p, err))
		w.mu.Unlock()
	}
}

// pause stops the writers from producing new records until the next call of waitFor. Records in
// flight are still sent and retried. This keeps the record count independent of how long a restart
// and its checks take. In soak runs, pause does nothing.
func (w *writers) pause() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !kit.Soak() {
		w.paused = make(chan struct{})
	}
}

func (w *writers) resume() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.paused != nil {
		close(w.paused)
		w.paused = nil
	}
}

// mayWrite blocks while the writers are paused. It returns false if they must stop.
func (w *writers) mayWrite(ctx context.Context) bool {
	w.mu.Lock()
	paused := w.paused
	w.mu.Unlock()
	if paused != nil {
		select {
		case <-paused:
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

func (w *writers) acknowledged() []int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.acked)
}

func (w *writers) total() (n int) {
	for _, a := range w.acknowledged() {
		n += a
	}
	return n
}

// waitFor waits until the number of acknowledged records reaches total. It wakes on
// acknowledgements instead of polling. That way the seed, not the timing, decides after which
// record the broker is killed.
func (w *writers) waitFor(t *testing.T, total int) {
	t.Helper()
	w.resume()
	ctx := kit.Context(t)
	for w.total() < total {
		select {
		case <-w.change:
		case <-ctx.Done():
			t.Fatalf("%d records acknowledged, want %d", w.total(), total)
		}
		w.mu.Lock()
		err := w.failed
		w.mu.Unlock()
		if err != nil {
			t.Fatal(err)
		}
	}
}

// stop stops the writers, and waits until everything that they have sent is acknowledged.
func (w *writers) stop(t *testing.T) []int {
	t.Helper()
	w.cancel()
	w.done.Wait()
	if w.failed != nil {
		t.Fatal(w.failed)
	}
	return w.acknowledged()
}
