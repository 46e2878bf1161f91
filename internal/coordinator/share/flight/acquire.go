package flight

import "gregor/internal/coordinator/sharestate"

// Grant contains the limits of one fetch, and collects the ranges that it acquires.
type Grant struct {
	Owner     string
	NowMs     int64
	Wanted    int64 // number of records still to acquire; may drop below 0
	Exact     bool  // never exceed Wanted, even to finish a batch of the log
	RangeSize int64 // once a range has this many records, the next batch starts a new range

	Ranges []Range
}

// Range is a range of records with the same delivery count.
type Range struct {
	First, Last int64
	Deliveries  int16
}

// Next returns the first offset that can be acquired, which may be the end of the log. It returns
// false if no record awaits redelivery and the limit on in-flight records (MaxLocks) is reached.
func (w *Window) Next() (offset int64, ok bool) {
	w.compact()
	for i := range w.spans {
		if w.spans[i].state == sharestate.Available {
			return w.spans[i].first, true
		}
	}
	return w.end, w.end-w.start < w.MaxLocks
}

// Skip archives the available records from first to last. It is for records that cannot be
// delivered, because they are deleted, compacted or aborted.
func (w *Window) Skip(first, last int64) {
	for s := range w.within(first, last) {
		if s.state == sharestate.Available {
			w.set(s, sharestate.Archived)
		}
	}
	if len(w.spans) > 0 && w.spans[0].isDone() {
		w.compact()
	}
}

// maxOverrun is the number of records by which a fetch may exceed share.partition.max.record.locks
// in order to acquire a whole batch. It bounds the memory: a compressed batch may contain millions
// of records, and the delivery state of each may have to be tracked separately.
const maxOverrun = 100_000

// Acquire acquires the available records of one batch for a share fetch. The batch spans the
// offsets [first, last]. Acquire reports whether it got any records, and whether the fetch may
// continue with the next batch.
func (w *Window) Acquire(g *Grant, first, last int64) (acquired, more bool) {
	// suspects counts the acquired records that have already had several failed deliveries.
	suspects := int64(0)
	for at := max(first, w.start); at <= last; {
		s := span{last: last}
		if at < w.end {
			s = w.spans[w.find(at)]
		} else if at-w.start >= w.MaxLocks {
			return acquired, false
		} else if g.Exact {
			s.last = w.start + w.MaxLocks - 1
		} else {
			s.last = w.start + w.MaxLocks + maxOverrun - 1
		}
		n := min(s.last, last) - at + 1
		if s.state != sharestate.Available {
			at += n
			continue
		}
		if g.Exact {
			n = min(n, g.Wanted)
		}
		most, suspect := w.suspect(s.deliveries, last-first+1)
		n = min(n, most-suspects)
		if n <= 0 || len(g.Ranges) > 0 && suspect != (suspects > 0) {
			return acquired, false
		}
		w.lock(g, Range{at, at + n - 1, s.deliveries + 1})
		at, acquired = at+n, true
		if suspect {
			suspects += n
			if suspects == most {
				break
			}
		}
	}
	return acquired, g.Wanted > 0 && suspects == 0
}

// suspect reports whether records with this delivery count have failed often. It also returns how
// many records of their batch may be delivered together.
//
// One record that crashes its consumers would use up the delivery attempts of all records that are
// sent with it. To isolate that record, each further attempt delivers half as many records, and the
// last attempt delivers only one.
func (w *Window) suspect(deliveries int16, batchSize int64) (most int64, is bool) {
	switch from := max(2, (w.MaxDeliveries+1)/2); {
	case deliveries < from:
		return batchSize, false
	case deliveries >= w.MaxDeliveries-1:
		return 1, true
	default:
		return max(1, batchSize>>(deliveries-from+1)), true
	}
}

func (w *Window) lock(g *Grant, r Range) {
	for s := range w.within(r.First, r.Last) {
		s.state, s.deliveries, s.owner, s.untilMs = sharestate.Acquired, r.Deliveries, g.Owner, g.NowMs+w.LockMs
	}
	g.Wanted -= r.Last - r.First + 1
	if n := len(g.Ranges) - 1; n >= 0 {
		if p := &g.Ranges[n]; p.Last+1 == r.First && p.Deliveries == r.Deliveries && (g.Exact || r.First-p.First < g.RangeSize) {
			p.Last = r.Last
			return
		}
	}
	g.Ranges = append(g.Ranges, r)
}
