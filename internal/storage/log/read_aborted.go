package log

import (
	"context"
	"errors"
	"math"
	"slices"
	"sort"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/producer"
)

// abortedForRead returns the aborted transactions for a read of [from, to) within one segment.
//
// It uses the transaction indexes if they are already verified. Verifying an index is slow, so
// otherwise it scans the log for the commit and abort markers. Only if the markers are too far away
// does it wait for the verification.
//
// It returns an *undecidedError if corruption hides the outcome of a transaction.
func (l *Log) abortedForRead(list []*segment, from, to int64) ([]logfile.AbortedTxn, error) {
	transactional := list[max(floor(list, from), 0)].trust.transactional.Load()
	var unverified *segment
	txns, err := l.indexedAborts(list, from, to, transactional, func(i int) error {
		unverified = list[i]
		return errUnverified
	})
	if unverified == nil {
		return txns, err
	}
	search := markerSearch{from: from, to: to, maxBytesBeyond: maxMarkerSearchBytes}
	err = search.run(l, list)
	if errors.Is(err, errMarkersFar) || record.IsBadBatch(err) && !errors.Is(err, ErrDamaged) {
		txns, err = l.abortedIn(list, from, to, transactional)
		if !errors.Is(err, ErrDamaged) {
			return txns, err
		}
		// The transaction index could not be verified, because a segment is corrupt. The corruption
		// may lie outside the batches that this read needs, so scan for the markers again without a
		// byte limit.
		search = markerSearch{from: from, to: to, maxBytesBeyond: math.MaxInt64}
		err = search.run(l, list)
	}
	if d, ok := errors.AsType[*Damage](err); ok {
		return search.endAt(d)
	}
	l.verifyTxnsIfWorthwhile(unverified, search.bytes)
	return search.aborted, err
}

// undecidedError means that corruption hides whether some transactions were committed or aborted.
// Their markers may be in the corrupt bytes, and there is no verified transaction index. The error
// holds the first offset whose outcome is unknown.
type undecidedError struct {
	damage *Damage
	from   int64
}

func (e *undecidedError) Error() string { return e.damage.Error() }

func (e *undecidedError) Unwrap() error { return e.damage }

// abortedIn returns the aborted transactions that overlap [from, to). It reads them from the
// transaction indexes, and first verifies each index against the log. If the range has no
// transactional records, pass transactional=false to skip the verification of empty indexes.
func (l *Log) abortedIn(list []*segment, from, to int64, transactional bool) ([]logfile.AbortedTxn, error) {
	return l.indexedAborts(list, from, to, transactional, func(i int) error { return l.verifyTxns(context.Background(), list, i) })
}

// indexedAborts reads the aborted transactions that overlap [from, to) from the transaction
// indexes. It calls the verify function for each segment whose index has not been verified yet.
func (l *Log) indexedAborts(list []*segment, from, to int64, transactional bool, verify func(i int) error) ([]logfile.AbortedTxn, error) {
	var txns []logfile.AbortedTxn
	for i := l.nextWithMarkers(list, max(floor(list, from), 0), to); i < len(list); i = l.nextWithMarkers(list, i+1, to) {
		more, done, err := list[i].verifiedAborted(txns, from, to, transactional)
		if errors.Is(err, errUnverified) {
			if err := verify(i); err != nil {
				return nil, err
			}
			more, done, err = list[i].aborted(txns, from, to)
		}
		if done || err != nil {
			return more, err
		}
		txns = more
	}
	return txns, nil
}

// nextWithMarkers speeds up the search for the commit and abort markers of transactions that began
// below the given offset. It returns the index of the first segment from list[i] on that may
// contain one of these markers, or len(list).
//
// A segment's producer snapshot shows which of these transactions are open at the segment's start.
// If two snapshots show the same set, no transaction of the set ended in between, so the segments
// in between are skipped. A missing or corrupt snapshot only means that fewer segments are skipped.
func (l *Log) nextWithMarkers(list []*segment, i int, offset int64) int {
	if i == len(list) || list[i].base < offset {
		return i
	}
	open, known := l.openAtBase(list[i], offset)
	if !known {
		return i
	}
	if len(open) == 0 {
		return len(list)
	}
	later := list[i+1:]
	changed := func(k int) bool {
		still, known := l.openAtBase(later[k], offset)
		return !known || !slices.Equal(open, still)
	}
	// Try the next segment before a binary search, because most transactions are short.
	if len(later) == 0 || changed(0) {
		return i
	}
	return i + sort.Search(len(later), changed)
}

// openTxns caches the open transactions in the producer snapshot at a segment's base offset.
type openTxns struct {
	// known is false if the producer snapshot is missing or corrupt, or may be one of the empty
	// snapshots that Apache Kafka writes in place of missing ones.
	known        bool
	firstOffsets []int64 // firstOffsets holds the transactions' first offsets in ascending order.
}

// openAtBase returns the first offsets of the transactions that are open at the start of segment s.
// It omits transactions that begin at or after the given offset.
func (l *Log) openAtBase(s *segment, below int64) (firstOffsets []int64, known bool) {
	open := s.openTxns.Load()
	if open == nil {
		entries, err := l.readSnapshot(s.base)
		if err != nil && !logio.IsNotExist(err) && !errors.Is(err, ErrCorrupt) {
			return nil, false // Do not cache the result of an I/O error.
		}
		open = &openTxns{known: err == nil && (len(entries) > 0 || !l.mayBePlaceholder(s.base))}
		for _, e := range entries {
			if e.TxnFirstOffset >= 0 {
				open.firstOffsets = append(open.firstOffsets, e.TxnFirstOffset)
			}
		}
		slices.Sort(open.firstOffsets)
		s.openTxns.Store(open)
	}
	n, _ := slices.BinarySearch(open.firstOffsets, below)
	return open.firstOffsets[:n], open.known
}

// maxMarkerSearchBytes limits how far past the fetched records the log is scanned for their commit
// and abort markers. If the markers are further away, the transaction index is verified and used
// instead.
const maxMarkerSearchBytes = 12 << 20

var (
	errMarkersFar   = errors.New("the markers are far from the records")
	errMarkersFound = errors.New("all markers are found")
)

// markerSearch finds the aborted transactions of [from, to) without an index, by scanning for the
// next marker of each producer. A transaction that began before the range is reported as beginning
// at its first batch in the range, which makes no difference to a consumer.
type markerSearch struct {
	from, to       int64
	maxBytesBeyond int64
	producers      producer.Table
	aborted        []logfile.AbortedTxn
	bytes          int64 // bytes counts all scanned bytes.
	// bytesBeyond counts the bytes scanned past the offset range [from, to).
	bytesBeyond int64
}

// run scans the log until it has seen the end of every transaction in the offset range [from, to).
// It gives up with errMarkersFar after reading maxBytesBeyond bytes past that range.
func (m *markerSearch) run(l *Log, list []*segment) error {
	m.producers.Reset()
	for _, s := range list[max(floor(list, m.from), 0):] {
		replay := replayer(&m.producers, s, m.noteAborted)
		err := l.walkChecked(s, m.from, func(b record.Batch, w *record.Scanner, pos, limit int64) error {
			if err := m.advance(b.BaseOffset(), sizeOr0(b)); err != nil {
				return err
			}
			return replay(b, w, pos, limit)
		})
		if errors.Is(err, errMarkersFound) {
			break
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// endAt ends a search for transaction markers that has run into the damaged range d. It returns the
// aborted transactions found so far, or an undecidedError if the damage may hide a marker that is
// needed.
func (m *markerSearch) endAt(d *Damage) ([]logfile.AbortedTxn, error) {
	undecided := min(d.Offset, m.producers.FirstOpen())
	if undecided < m.to {
		return nil, &undecidedError{damage: d, from: undecided}
	}
	return m.aborted, nil
}

// advance adds the size of the next batch to the bytes scanned, and decides whether to stop before
// that batch. It returns errMarkersFound if all transactions of the fetched records have ended, and
// errMarkersFar if the scan has exceeded its byte limit.
func (m *markerSearch) advance(offset, bytes int64) error {
	m.bytes += bytes
	if offset < m.to {
		return nil
	}
	if m.producers.FirstOpen() >= m.to {
		return errMarkersFound
	}
	m.bytesBeyond += bytes
	if m.bytesBeyond > m.maxBytesBeyond {
		return errMarkersFar
	}
	return nil
}

func (m *markerSearch) noteAborted(txn logfile.AbortedTxn) error {
	if txn.FirstOffset < m.to {
		m.aborted = append(m.aborted, txn)
	}
	return nil
}
