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

// abortedForRead returns the aborted transactions for a read of [from, to) within one segment. If a
// transaction index is unverified, it scans for the markers instead, and waits for the verification
// only if they are far away. It returns an *undecidedError if damage hides the outcome of a
// transaction.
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
		// Damage prevented the verification, but it may lie outside the batches that this read
		// needs. Scan again without a limit.
		search = markerSearch{from: from, to: to, maxBytesBeyond: math.MaxInt64}
		err = search.run(l, list)
	}
	if d, ok := errors.AsType[*Damage](err); ok {
		return search.endAt(d)
	}
	l.verifyTxnsIfWorthwhile(unverified, search.bytes)
	return search.aborted, err
}

// undecidedError means that the outcome of transactions is known only below the offset from. The
// marker of a later transaction may be in the damaged range, and there is no verified index to
// consult.
type undecidedError struct {
	damage *Damage
	from   int64
}

func (e *undecidedError) Error() string { return e.damage.Error() }

func (e *undecidedError) Unwrap() error { return e.damage }

// abortedIn returns the aborted transactions that overlap [from, to), and verifies the indexes that
// it uses. If transactional is false, the range has no transactional records, and empty indexes are
// not verified.
func (l *Log) abortedIn(list []*segment, from, to int64, transactional bool) ([]logfile.AbortedTxn, error) {
	return l.indexedAborts(list, from, to, transactional, func(i int) error { return l.verifyTxns(context.Background(), list, i) })
}

// indexedAborts is like abortedIn, but calls verify for each segment whose index is unverified.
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

// nextWithMarkers returns the index of the first segment, from list[i] on, that may contain the
// marker of a transaction that began below offset. It returns len(list) if there is none.
//
// The producer snapshot at a segment's base lists the open transactions, and has a checksum. Past
// offset, the set of open transactions that began below offset can only shrink. So if two snapshots
// have the same set, the segments between them contain no relevant marker. Segments are skipped
// only on this proof, so a lost snapshot costs time, but never hides a marker.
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
	known        bool    // known is false if the snapshot is missing, damaged, or may be a placeholder.
	firstOffsets []int64 // firstOffsets holds the transactions' first offsets in ascending order.
}

// openAtBase returns the first offsets of the transactions that began below an offset, and are open
// where a segment begins.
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

// maxMarkerSearchBytes is how far a markerSearch reads beyond its range before the index is
// verified instead.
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
	bytesBeyond    int64 // bytesBeyond counts the scanned bytes after the range.
}

// run scans until every transaction in the range has ended. It returns errMarkersFar after
// maxBytesBeyond bytes past the range.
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

// endAt returns the result of a search for markers that could not continue past the damaged range
// d.
func (m *markerSearch) endAt(d *Damage) ([]logfile.AbortedTxn, error) {
	undecided := min(d.Offset, m.producers.FirstOpen())
	if undecided < m.to {
		return nil, &undecidedError{damage: d, from: undecided}
	}
	return m.aborted, nil
}

// advance counts the next batch. It returns errMarkersFound or errMarkersFar if the search should
// stop before that batch.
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
