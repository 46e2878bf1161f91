package share

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"gregor/internal/coordinator/share/flight"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/protocol/ident"
)

// ledger tracks which consumer holds each record. A consumer registers a record after acquiring it,
// and unregisters it before releasing it. So two overlapping registrations prove that the broker
// gave the record to both consumers.
type ledger struct {
	t       *testing.T
	mu      sync.Mutex
	records map[ident.TopicIDPartition][]ledgerEntry // by offset
	left    int                                      // number of records that are not accepted yet
}

type ledgerEntry struct {
	holder     string
	deliveries int16
	accepted   bool
}

func (l *ledger) take(member string, tp ident.TopicIDPartition, r flight.Range) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for offset := r.First; offset <= r.Last; offset++ {
		e := &l.records[tp][offset]
		if *e != (ledgerEntry{deliveries: r.Deliveries - 1}) {
			l.t.Errorf("%s got delivery %d of t%d@%d, which is %+v; want the next delivery of a free record",
				member, r.Deliveries, tp.Partition, offset, *e)
		}
		e.holder, e.deliveries = member, r.Deliveries
	}
}

func (l *ledger) giveUp(tp ident.TopicIDPartition, r flight.Range, accepted bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for offset := r.First; offset <= r.Last; offset++ {
		l.records[tp][offset].holder, l.records[tp][offset].accepted = "", accepted
		if accepted {
			l.left--
		}
	}
}

func (l *ledger) remaining() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.left
}

// work fetches once, and picks a random action for each acquired offset range: accept it, release
// it, let its lock expire, or abandon it by ending the session. It returns true if the caller must
// end the session.
func (l *ledger) work(c *consumer, rnd *rand.Rand) (leave bool) {
	fetched := c.fetch(time.Second)
	for _, got := range fetched {
		if got.Err != nil {
			l.t.Errorf("the fetch of %s: %v", c.member, got.Err)
		}
		for _, r := range got.Ranges {
			l.take(c.member, got.TopicIDPartition, r)
		}
	}
	time.Sleep(time.Millisecond) // the others fetch meanwhile
	for _, got := range fetched {
		for _, r := range got.Ranges {
			choice, kind := rnd.IntN(10), flight.Release
			if choice > 3 {
				kind = flight.Accept
			}
			l.giveUp(got.TopicIDPartition, r, kind == flight.Accept)
			if choice < 2 {
				leave = leave || choice == 0
				continue
			}
			receipt := c.Acknowledge(got.TopicIDPartition, []flight.Ack{{First: r.First, Last: r.Last, Types: []int8{kind}}})
			if err := receipt.Wait(l.t.Context()); err != nil {
				l.t.Errorf("the acknowledgement of %+v by %s: %v", r, c.member, err)
			}
		}
	}
	return leave
}

// TestConcurrentConsumersNeverShareARecord checks that no record has two holders, and that each is
// accepted once, while records are produced, locks expire and sessions end.
func TestConcurrentConsumersNeverShareARecord(t *testing.T) {
	const consumers, batches, batchSize = 4, 40, 3
	withBroker(t, func(f *fixture) {
		const records = batches * batchSize
		f.set(func(s *Settings) { s.LockMs, s.MaxLocks, s.MaxDeliveries = 100, 30, 1000 })
		l := &ledger{
			t: f.t, left: 2 * records, records: map[ident.TopicIDPartition][]ledgerEntry{
				t0: make([]ledgerEntry, records), t1: make([]ledgerEntry, records),
			},
		}
		end := time.Now().Add(time.Minute)
		var running sync.WaitGroup
		for i := range consumers {
			running.Go(func() {
				rnd := rand.New(rand.NewPCG(uint64(i), 0))
				for session, leave := 0, true; leave; session++ {
					c := f.join(fmt.Sprintf("consumer %d in session %d", i, session), t1)
					c.request.MaxRecords, c.request.Exact = 4, i%2 == 0
					for leave = false; !leave && l.remaining() > 0 && time.Now().Before(end); {
						leave = l.work(c, rnd)
					}
					c.Close()
				}
			})
		}
		for range batches {
			f.produce(t0, batchSize)
			f.produce(t1, batchSize)
			time.Sleep(time.Millisecond)
		}
		running.Wait()
		wantEqual(f, "the records that were not accepted", l.remaining(), 0)
		for _, tp := range []ident.TopicIDPartition{t0, t1} {
			wantEqual(f, "the stored state", showState(f.coordinator.do(sharestate.Summarize, tp, sharestate.State{})),
				fmt.Sprint("start ", records))
		}
	})
}
