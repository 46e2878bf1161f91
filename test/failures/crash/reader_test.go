package crash

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// reader consumes all partitions while the broker crashes. The records carry sequence numbers, and
// the reader checks that none is skipped or repeated.
type reader struct {
	mu     sync.Mutex
	next   []int // the next expected sequence number of each partition
	failed error
}

func startReader(t *testing.T, addr string, places []place) *reader {
	offsets := map[string]map[int32]kgo.Offset{}
	for _, p := range places {
		if offsets[p.topic] == nil {
			offsets[p.topic] = map[int32]kgo.Offset{}
		}
		offsets[p.topic][p.partition] = kgo.NewOffset().At(0)
	}
	c := kit.Client(t, addr, kgo.ConsumePartitions(offsets), kgo.FetchMaxWait(100*time.Millisecond))
	r := &reader{next: make([]int, len(places))}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			fetches := c.PollFetches(ctx)
			r.mu.Lock()
			fetches.EachError(func(topic string, p int32, err error) {
				var lost *kgo.ErrDataLoss
				if errors.As(err, &lost) {
					r.failed = fmt.Errorf("%v: %w", place{topic, p}, err)
				}
			})
			fetches.EachRecord(func(record *kgo.Record) {
				p := place{record.Topic, record.Partition}
				i := slices.Index(places, p)
				if want := r.next[i]; number(record) != want && r.failed == nil {
					r.failed = fmt.Errorf("%v: record %d at offset %d, want %d", p, number(record), record.Offset, want)
				}
				r.next[i]++
			})
			r.mu.Unlock()
		}
	}()
	t.Cleanup(func() { cancel(); <-done })
	return r
}

func (r *reader) waitFor(t *testing.T, want []int) {
	t.Helper()
	kit.Eventually(t, func() error {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.failed != nil {
			t.Fatal(r.failed)
		}
		for p := range want {
			if r.next[p] < want[p] {
				return fmt.Errorf("read up to %v, acknowledged were %v", r.next, want)
			}
		}
		return nil
	})
}
