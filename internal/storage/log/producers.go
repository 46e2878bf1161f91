package log

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"gregor/internal/protocol/record"
)

// producers is the state of all producers of a log. The log's mutex guards it.
//
// A batch takes two steps: check changes copies in pending, and commit stores them after the batch was written. The next check
// discards the copies of a failed append.
type producers struct {
	byID map[int64]*producer
	end  int64 // the state includes all records below this offset

	// Transactions by first offset, ascending. A transaction whose marker is above the high watermark still limits the last
	// stable offset.
	ongoing      []openTxn
	unreplicated []endedTxn // also ascending by marker, see awaitReplication

	// verifying holds the producers whose first batch of a transaction waits for the coordinator's answer.
	verifying map[int64]*verification
	lastGuard Guard
	verified  []int64 // producers whose verification the pending append ends

	pending   []producer
	pendingAt map[int64]int  // indexes of pending from fewPending on, by producer id
	completed []completedTxn // by the batches of the pending append
	started   []openTxn
}

type openTxn struct{ producerID, firstOffset int64 }

type endedTxn struct{ firstOffset, markerOffset int64 }

func (ps *producers) reset(end int64) {
	// Verifications end here, but no guard is used twice.
	*ps = producers{byID: map[int64]*producer{}, end: end, lastGuard: ps.lastGuard, pending: ps.pending[:0], completed: ps.completed[:0], started: ps.started[:0]}
}

// begin discards the changes of a failed append.
func (ps *producers) begin() {
	ps.pending, ps.completed, ps.started, ps.verified = ps.pending[:0], ps.completed[:0], ps.started[:0], ps.verified[:0]
	ps.pendingAt = nil
}

// duplicate returns the earlier batch that an incoming one repeats.
func (ps *producers) duplicate(b record.Batch) (producerBatch, bool) {
	p := ps.byID[b.ProducerID()]
	if p == nil {
		return producerBatch{}, false
	}
	return p.duplicate(b)
}

// check applies a batch with a producer id, for a given offset, to the pending state. mark is its marker if it is a control
// batch.
func (ps *producers) check(b record.Batch, mark *marker, t appendOptions, offset int64) error {
	p := ps.take(b.ProducerID())
	if !b.IsControl() {
		if t.origin != Replication && b.IsTransactional() {
			if err := ps.checkVerified(p, b, t, offset); err != nil {
				return err
			}
		}
		if t.origin == Client && len(ps.verifying) > 0 {
			if err := ps.checkHeld(p, b, offset); err != nil {
				return err
			}
		}
		was := p.txnFirstOffset
		if err := p.appendData(b, t.origin, offset); err != nil {
			return err
		}
		if was < 0 && p.txnFirstOffset >= 0 {
			ps.started = append(ps.started, openTxn{p.id, offset})
		}
		ps.verified = append(ps.verified, p.id)
		return nil
	}
	if mark == nil {
		return nil // its records were removed by compaction, or it is of another kind
	}
	txn, ok, err := p.appendMarker(b, *mark, t, offset)
	if err == nil && ok {
		ps.completed = append(ps.completed, txn)
	}
	if ps.endsVerification(b, t) {
		ps.verified = append(ps.verified, p.id)
	}
	return err
}

// fewPending is how many pending producers are searched without a map. The append of a follower may have thousands.
const fewPending = 32

// take returns the pending copy of a producer.
func (ps *producers) take(id int64) *producer {
	for i := range min(len(ps.pending), fewPending) {
		if ps.pending[i].id == id {
			return &ps.pending[i]
		}
	}
	if len(ps.pending) >= fewPending {
		if i, ok := ps.pendingAt[id]; ok {
			return &ps.pending[i]
		}
		if ps.pendingAt == nil {
			ps.pendingAt = map[int64]int{}
		}
		ps.pendingAt[id] = len(ps.pending)
	}
	if p := ps.byID[id]; p != nil {
		ps.pending = append(ps.pending, *p)
	} else {
		ps.pending = append(ps.pending, newProducer(id))
	}
	return &ps.pending[len(ps.pending)-1]
}

// commit stores the pending state. end is the log's end after the append. aborted is called for each aborted transaction, in
// the order of the markers, with the last stable offset at that time.
func (ps *producers) commit(end int64, aborted func(txn completedTxn, lastStableOffset int64) error) error {
	for i := range ps.pending {
		p := &ps.pending[i]
		if old := ps.byID[p.id]; old != nil {
			*old = *p
		} else {
			c := *p
			ps.byID[p.id] = &c
		}
	}
	ps.endVerifications()
	ps.ongoing = append(ps.ongoing, ps.started...)
	for _, txn := range ps.completed {
		i := sort.Search(len(ps.ongoing), func(i int) bool { return ps.ongoing[i].firstOffset >= txn.firstOffset })
		if i < len(ps.ongoing) && ps.ongoing[i].firstOffset == txn.firstOffset {
			ps.ongoing = slices.Delete(ps.ongoing, i, i+1)
		}
		if txn.aborted {
			lso := txn.lastOffset + 1
			if len(ps.ongoing) > 0 {
				lso = min(lso, ps.ongoing[0].firstOffset)
			}
			if err := aborted(txn, lso); err != nil {
				return err
			}
		}
		ps.awaitReplication(txn)
	}
	ps.end = end
	ps.begin()
	return nil
}

// awaitReplication lets an ended transaction limit the last stable offset. Those that began after it and ended before it can never
// be the limit, and are dropped.
func (ps *producers) awaitReplication(txn completedTxn) {
	n := len(ps.unreplicated)
	for n > 0 && ps.unreplicated[n-1].firstOffset > txn.firstOffset {
		n--
	}
	if n < len(ps.unreplicated) {
		ps.unreplicated = slices.Clip(ps.unreplicated[:n]) // readers have the old entries
	}
	ps.unreplicated = append(ps.unreplicated, endedTxn{txn.firstOffset, txn.lastOffset})
}

// replicated removes ended transactions whose marker is below the high watermark.
func (ps *producers) replicated(highWatermark int64) {
	ps.unreplicated = unreplicatedAt(ps.unreplicated, highWatermark)
}

func unreplicatedAt(ended []endedTxn, highWatermark int64) []endedTxn {
	return ended[sort.Search(len(ended), func(i int) bool { return ended[i].markerOffset >= highWatermark }):]
}

// unstableTxns is what a reader needs to find the first unstable offset for any high watermark. It is immutable.
type unstableTxns struct {
	logStart  int64
	firstOpen int64
	ended     []endedTxn
}

// unstableTxns returns nil if the first unstable offset does not depend on the high watermark.
func (ps *producers) unstableTxns(logStart int64) *unstableTxns {
	if len(ps.unreplicated) == 0 {
		return nil
	}
	return &unstableTxns{logStart, ps.firstOpen(), ps.unreplicated}
}

func (u *unstableTxns) firstAt(highWatermark int64) int64 {
	first := u.firstOpen
	if ended := unreplicatedAt(u.ended, highWatermark); len(ended) > 0 {
		first = min(first, ended[0].firstOffset)
	}
	return max(first, u.logStart)
}

// firstOpen is the first offset of an open transaction; MaxInt64 if none.
func (ps *producers) firstOpen() int64 {
	if len(ps.ongoing) == 0 {
		return math.MaxInt64
	}
	return ps.ongoing[0].firstOffset
}

// firstUnstable is the first offset of a transaction that is open or not yet replicated; MaxInt64 if none.
func (ps *producers) firstUnstable() int64 {
	first := ps.firstOpen()
	if len(ps.unreplicated) > 0 {
		first = min(first, ps.unreplicated[0].firstOffset)
	}
	return first
}

// transactional reports whether the log has a marker of any known producer.
func (ps *producers) transactional() bool {
	for _, p := range ps.byID {
		if p.coordinatorEpoch >= 0 {
			return true
		}
	}
	return false
}

// expire removes producers without an open transaction that have written nothing since a time.
func (ps *producers) expire(beforeMs int64) {
	for id, p := range ps.byID {
		if p.txnFirstOffset < 0 && p.lastTimestampMs <= beforeMs {
			delete(ps.byID, id)
		}
	}
	for id, v := range ps.verifying {
		if v.atMs <= beforeMs {
			delete(ps.verifying, id)
		}
	}
}

// snapshot returns the state for a snapshot file, by producer id.
func (ps *producers) snapshot() []snapshotEntry {
	list := make([]snapshotEntry, 0, len(ps.byID))
	for _, p := range ps.byID {
		list = append(list, p.snapshot())
	}
	slices.SortFunc(list, func(a, b snapshotEntry) int { return cmp.Compare(a.producerID, b.producerID) })
	return list
}

// restore loads the state of a snapshot, without expired producers.
func (ps *producers) restore(entries []snapshotEntry, end, expiredBeforeMs int64) {
	ps.reset(end)
	for _, e := range entries {
		p := e.producer()
		if p.txnFirstOffset < 0 && p.lastTimestampMs <= expiredBeforeMs {
			continue
		}
		ps.byID[p.id] = &p
		if p.txnFirstOffset >= 0 {
			ps.ongoing = append(ps.ongoing, openTxn{p.id, p.txnFirstOffset})
		}
	}
	slices.SortFunc(ps.ongoing, func(a, b openTxn) int { return cmp.Compare(a.firstOffset, b.firstOffset) })
}

func (ps *producers) list() []ProducerState { return statesOf(ps.byID) }

// openBelow looks only at the open transactions, because a log may know very many other producers.
func (ps *producers) openBelow(offset int64) []ProducerState {
	open := map[int64]*producer{}
	for _, txn := range ps.ongoing {
		if p := ps.byID[txn.producerID]; p != nil && p.txnFirstOffset >= 0 && p.txnFirstOffset < offset {
			open[p.id] = p
		}
	}
	return statesOf(open)
}

func statesOf(byID map[int64]*producer) []ProducerState {
	list := make([]ProducerState, 0, len(byID))
	for _, p := range byID {
		list = append(list, ProducerState{ProducerID: p.id, ProducerEpoch: p.epoch, LastSequence: p.lastSequence(),
			LastTimestampMs: p.lastTimestampMs, CoordinatorEpoch: p.coordinatorEpoch, CurrentTxnStartOffset: p.txnFirstOffset})
	}
	slices.SortFunc(list, func(a, b ProducerState) int { return cmp.Compare(a.ProducerID, b.ProducerID) })
	return list
}

// replay applies a batch that is already in the log.
func (ps *producers) replay(b record.Batch, aborted func(completedTxn, int64) error) error {
	ps.begin()
	if b.HasProducerID() {
		mark, err := markerOf(b)
		if err != nil {
			return err
		}
		if err := ps.check(b, mark, appendOptions{origin: Replication}, b.BaseOffset()); err != nil {
			return err
		}
	}
	return ps.commit(b.NextOffset(), aborted)
}
