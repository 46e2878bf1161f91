package producer

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sort"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// Table is the state of all producers of a log. It is not safe for concurrent use.
//
// Check applies a batch to copies of the entries, and Commit stores these copies once the batches
// are written. Begin discards the copies of a failed append.
type Table struct {
	byID map[int64]*entry

	// ongoing holds the open transactions, sorted by first offset.
	ongoing []openTxn
	// unreplicated holds the ended transactions whose markers are not below the high watermark yet.
	// They still limit the last stable offset. Both their first offsets and their markers' offsets
	// are in ascending order.
	unreplicated []endedTxn

	// verifying holds the producers for which the broker is asking the transaction coordinator
	// whether this partition belongs to their transaction (KIP-890).
	verifying map[int64]*verification
	lastGuard Guard
	// verified lists the producers whose transaction verification ends with the current append.
	// Commit removes them from the verifying map.
	verified []int64

	pending []entry
	// pendingAt maps producer ids to indexes in pending. It omits the first fewPending entries,
	// which are searched linearly.
	pendingAt map[int64]int
	completed []completedTxn // completed holds the transactions that the pending append ends.
	started   []openTxn

	// leaderEpoch is the leader epoch that the state has reached; see EnterEpoch.
	leaderEpoch int32
}

type openTxn struct{ producerID, firstOffset int64 }

type endedTxn struct{ firstOffset, markerOffset int64 }

// Reset forgets all producers, transactions and verifications.
func (ps *Table) Reset() {
	// lastGuard numbers the transaction verifications. Keep it, so that a verification from before
	// the reset is never mistaken for a new one.
	*ps = Table{
		byID:      map[int64]*entry{},
		lastGuard: ps.lastGuard,
		pending:   ps.pending[:0],
		completed: ps.completed[:0],
		started:   ps.started[:0],
	}
}

// EnterEpoch is called before the batches of a leader epoch are applied. If openEpoch is above 0,
// the log was mirrored until that epoch. The table then forgets the other cluster's producers when
// it reaches that epoch. It keeps those with an open transaction, which still needs its marker.
func (ps *Table) EnterEpoch(leaderEpoch, openEpoch int32) {
	if openEpoch > 0 && ps.leaderEpoch < openEpoch && leaderEpoch >= openEpoch {
		maps.DeleteFunc(ps.byID, func(_ int64, p *entry) bool { return p.txnFirstOffset < 0 })
	}
	ps.leaderEpoch = leaderEpoch
}

// Begin starts an append. It discards any changes that were checked but not committed.
func (ps *Table) Begin() {
	ps.pending, ps.completed, ps.started, ps.verified = ps.pending[:0], ps.completed[:0], ps.started[:0], ps.verified[:0]
	ps.pendingAt = nil
}

// Duplicate returns the stored batch that b repeats, if any.
func (ps *Table) Duplicate(b record.Batch) (Batch, bool) {
	p := ps.byID[b.ProducerID()]
	if p == nil {
		return Batch{}, false
	}
	return p.duplicate(b)
}

// Check validates a batch and stages its changes for Commit. The batch must have a producer id and
// its final base offset.
func (ps *Table) Check(b record.Batch, t AppendOptions) error {
	offset := b.BaseOffset()
	p := ps.pendingCopy(b.ProducerID())
	if !b.IsControl() {
		if !t.Replicated && b.IsTransactional() {
			if err := ps.checkVerified(p, b, t, offset); err != nil {
				return err
			}
		}
		if t.FromClient && len(ps.verifying) > 0 {
			if err := ps.checkNotOvertaking(p, b, offset); err != nil {
				return err
			}
		}
		was := p.txnFirstOffset
		if err := p.appendData(b, t, offset); err != nil {
			return err
		}
		if was < 0 && p.txnFirstOffset >= 0 {
			ps.started = append(ps.started, openTxn{p.id, offset})
		}
		ps.verified = append(ps.verified, p.id)
		return nil
	}
	mark, ok, err := readMarker(b)
	if !ok {
		return err // A control batch without a transaction marker changes nothing.
	}
	txn, ok, err := p.appendMarker(b, mark, t, offset)
	if err == nil && ok {
		ps.completed = append(ps.completed, txn)
	}
	if ps.endsVerification(b, t) {
		ps.verified = append(ps.verified, p.id)
	}
	return err
}

// fewPending is how many entries of [Table.pending] are searched linearly. Further entries are
// indexed in a map, because a follower's append can contain thousands of producers.
const fewPending = 32

// pendingCopy returns the copy of a producer's state that the current append modifies, and creates
// it if necessary.
func (ps *Table) pendingCopy(id int64) *entry {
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
		ps.pending = append(ps.pending, newEntry(id))
	}
	return &ps.pending[len(ps.pending)-1]
}

// Commit stores the changes staged since Begin. For each aborted transaction, in the order of the
// markers, it passes an entry for the transaction index to the callback.
func (ps *Table) Commit(aborted func(txn logfile.AbortedTxn) error) error {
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
			entry := logfile.AbortedTxn{
				ProducerID:       txn.producerID,
				FirstOffset:      txn.firstOffset,
				LastOffset:       txn.lastOffset,
				LastStableOffset: lso,
			}
			if err := aborted(entry); err != nil {
				return err
			}
		}
		ps.awaitReplication(txn)
	}
	ps.Begin()
	return nil
}

// awaitReplication adds txn to the list of ended transactions whose markers are not replicated yet.
// These transactions still limit the last stable offset. Entries that began after txn are dropped
// from the list. They are redundant, because txn begins earlier and ends later.
func (ps *Table) awaitReplication(txn completedTxn) {
	n := len(ps.unreplicated)
	for n > 0 && ps.unreplicated[n-1].firstOffset > txn.firstOffset {
		n--
	}
	if n < len(ps.unreplicated) {
		ps.unreplicated = slices.Clip(ps.unreplicated[:n]) // Force a copy, because readers share the old array.
	}
	ps.unreplicated = append(ps.unreplicated, endedTxn{txn.firstOffset, txn.lastOffset})
}

// MarkReplicated removes ended transactions whose marker is below the high watermark.
func (ps *Table) MarkReplicated(highWatermark int64) {
	ps.unreplicated = unreplicatedAt(ps.unreplicated, highWatermark)
}

func unreplicatedAt(ended []endedTxn, highWatermark int64) []endedTxn {
	return ended[sort.Search(len(ended), func(i int) bool { return ended[i].markerOffset >= highWatermark }):]
}

// UnstableTxns is an immutable snapshot of the transactions that hold back the last stable offset.
// Readers can use it without a lock.
type UnstableTxns struct {
	logStart  int64
	firstOpen int64
	ended     []endedTxn
}

// UnstableTxns returns a snapshot from which readers can compute the first unstable offset for any
// high watermark. It returns nil if all transaction markers are replicated. The offset then does
// not depend on the high watermark, and FirstUnstable returns it.
func (ps *Table) UnstableTxns(logStart int64) *UnstableTxns {
	if len(ps.unreplicated) == 0 {
		return nil
	}
	return &UnstableTxns{logStart, ps.FirstOpen(), ps.unreplicated}
}

// FirstAt returns the first offset of the oldest transaction that is open, or whose marker is not
// yet below highWatermark. It returns MaxInt64 if there is none.
func (u *UnstableTxns) FirstAt(highWatermark int64) int64 {
	first := u.firstOpen
	if ended := unreplicatedAt(u.ended, highWatermark); len(ended) > 0 {
		first = min(first, ended[0].firstOffset)
	}
	return max(first, u.logStart)
}

// FirstOpen returns the first offset of the oldest open transaction, or MaxInt64 if there is none.
func (ps *Table) FirstOpen() int64 {
	if len(ps.ongoing) == 0 {
		return math.MaxInt64
	}
	return ps.ongoing[0].firstOffset
}

// FirstUnstable is like FirstOpen, but includes ended transactions whose markers are not replicated
// yet.
func (ps *Table) FirstUnstable() int64 {
	first := ps.FirstOpen()
	if len(ps.unreplicated) > 0 {
		first = min(first, ps.unreplicated[0].firstOffset)
	}
	return first
}

// HasMarkers reports whether the log has a marker of any known producer.
func (ps *Table) HasMarkers() bool {
	for _, p := range ps.byID {
		if p.coordinatorEpoch >= 0 {
			return true
		}
	}
	return false
}

// Expire removes the producers that have no open transaction and no write after beforeMs. It also
// removes pending transaction verifications from beforeMs or earlier.
func (ps *Table) Expire(beforeMs int64) {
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

// Snapshot returns the entries for a snapshot file, sorted by producer id.
func (ps *Table) Snapshot() []logfile.SnapshotEntry {
	list := slices.AppendSeq(make([]logfile.SnapshotEntry, 0, len(ps.byID)), ps.All)
	slices.SortFunc(list, func(a, b logfile.SnapshotEntry) int { return cmp.Compare(a.ProducerID, b.ProducerID) })
	return list
}

// Restore loads the state of a snapshot, without expired producers.
func (ps *Table) Restore(entries []logfile.SnapshotEntry, expiredBeforeMs int64) {
	ps.Reset()
	for _, e := range entries {
		p := restoredEntry(e)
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

// Replay applies a batch that is already in the log.
func (ps *Table) Replay(b record.Batch, aborted func(logfile.AbortedTxn) error) error {
	ps.Begin()
	if b.HasProducerID() {
		if err := ps.Check(b, AppendOptions{Replicated: true}); err != nil {
			return err
		}
	}
	return ps.Commit(aborted)
}

// Len returns the number of producers.
func (ps *Table) Len() int { return len(ps.byID) }

// All yields the state of each producer, in no particular order.
func (ps *Table) All(yield func(logfile.SnapshotEntry) bool) {
	for _, p := range ps.byID {
		if !yield(p.snapshot()) {
			return
		}
	}
}

// AbortsPending reports whether the append in progress aborts a transaction.
func (ps *Table) AbortsPending() bool {
	return slices.ContainsFunc(ps.completed, func(txn completedTxn) bool { return txn.aborted })
}

// TakeUnreplicated copies from other, a table of the same log, the ended transactions whose markers
// are not yet replicated. A table that is rebuilt from a producer snapshot would lack them,
// although they still limit the last stable offset.
func (ps *Table) TakeUnreplicated(other *Table) { ps.unreplicated = other.unreplicated }
