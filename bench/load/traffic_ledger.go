package load

import (
	"fmt"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Latencies are those of a Traffic's batches, in nanoseconds.
type Latencies struct {
	Acknowledged *hdrhistogram.Histogram // once for each batch
	Delivered    *hdrhistogram.Histogram // once for each batch and group
}

// batchID identifies a batch. It needs no topic, because each producer writes to only one topic.
type batchID struct {
	producer            int64
	partition, sequence int32
}

type delivery struct {
	batchID
	group int
}

// ledger tracks each produced batch until the broker has acknowledged it and every consumer group
// has received it exactly once.
type ledger struct {
	groups int

	mu             sync.Mutex
	producers      map[int64]bool
	unacknowledged int
	// undelivered holds, for each batch that a group has yet to receive, the time when the batch
	// was handed to its producer.
	undelivered map[delivery]time.Time
	latencies   Latencies
}

func newLedger(groups int) *ledger {
	return &ledger{groups: groups, producers: map[int64]bool{}, undelivered: map[delivery]time.Time{},
		latencies: Latencies{NewHistogram(), NewHistogram()}}
}

func (l *ledger) released() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unacknowledged++
}

// expect is called before the batch is sent.
func (l *ledger) expect(id batchID, released time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.producers[id.producer] = true
	for group := range l.groups {
		l.undelivered[delivery{id, group}] = released
	}
}

func (l *ledger) acknowledged(released time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unacknowledged--
	recordTime(l.latencies.Acknowledged, int64(time.Since(released)))
}

// delivered ignores the batches of other producers, which were in the topics before.
func (l *ledger) delivered(d delivery) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.producers[d.producer] {
		return nil
	}
	released, ok := l.undelivered[d]
	if !ok {
		return fmt.Errorf("the batch %+v came twice, or was never sent", d)
	}
	delete(l.undelivered, d)
	recordTime(l.latencies.Delivered, int64(time.Since(released)))
	return nil
}

// settled returns an error while a batch is under way.
func (l *ledger) settled() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unacknowledged > 0 || len(l.undelivered) > 0 {
		return fmt.Errorf("%d acknowledgements and %d deliveries are missing", l.unacknowledged, len(l.undelivered))
	}
	return nil
}

// take returns the latencies since the last call.
func (l *ledger) take() Latencies {
	l.mu.Lock()
	defer l.mu.Unlock()
	taken := l.latencies
	l.latencies = Latencies{NewHistogram(), NewHistogram()}
	return taken
}
