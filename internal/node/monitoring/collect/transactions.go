package collect

import (
	"context"
	"time"

	"gregor/internal/base/metrics"
)

// transactions adds the metrics of the transactions that this broker coordinates.
func (s *scrape) transactions(ctx context.Context) {
	ended := s.Add("gregor_transactions_total")
	addSorted(ended, "outcome", s.Broker.Transactions.Ended())

	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	figures := ask(ctx, s.Broker.Transactions.Figures)
	if figures == nil {
		return
	}
	s.Add("gregor_open_transactions").Int("", int64(figures.Open))
	s.Add("gregor_oldest_open_transaction_seconds").Float("", figures.OldestOpen.Seconds())
	s.Add("gregor_ending_transactions").Int("", int64(figures.Ending))
}

// lateTransactionMargin is how much longer than transaction.max.timeout.ms a transaction must be
// open to count as late, as in Kafka.
const lateTransactionMargin = 5 * time.Minute

// stableOffset identifies the last stable offset of a partition with an open transaction.
type stableOffset struct {
	partition metrics.Labels
	offset    int64
}

// openSince measures how long an open transaction has held back the last stable offset of a
// partition. It remembers at which metrics scrape it first saw that offset. Record timestamps would
// be unreliable, because producers can set them to anything.
type openSince struct {
	last, next map[stableOffset]time.Time
}

// see records a partition's last stable offset, and returns how long it has been unchanged.
func (o *openSince) see(at stableOffset, now time.Time) time.Duration {
	since, known := o.last[at]
	if !known {
		since = now
	}
	if o.next == nil {
		o.next = map[stableOffset]time.Time{}
	}
	o.next[at] = since
	return now.Sub(since)
}

// endScrape forgets the offsets that this scrape has not seen.
func (o *openSince) endScrape() {
	o.last = o.next
	o.next = nil
}
