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

// abortedForRead lists the aborted transactions for the batches of one segment in [from, to). Where an index is not verified, it
// looks for the markers instead. It waits for the verification only if they are far away. Error: *undecidedError.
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
		// The damage may lie before the range, or after its markers.
		search = markerSearch{from: from, to: to, maxBytesBeyond: math.MaxInt64}
		err = search.run(l, list)
	}
	if d, ok := errors.AsType[*Damage](err); ok {
		return search.endAt(d)
	}
	l.verifyTxnsIfWorthwhile(unverified, search.bytes)
	return search.aborted, err
}

// undecidedError says that only the records below an offset are known to be committed or aborted. The marker of a later one may be
// damaged, and no verified index replaces it.
type undecidedError struct {
	damage *Damage
	from   int64
}

func (e *undecidedError) Error() string { return e.damage.Error() }

func (e *undecidedError) Unwrap() error { return e.damage }

// abortedIn lists the aborted transactions that a reader of [from, to) needs to know, and verifies the indexes that it uses.
// transactional says that the range may have transactional records. Without such records an empty index needs no verification.
func (l *Log) abortedIn(list []*segment, from, to int64, transactional bool) ([]logfile.AbortedTxn, error) {
	return l.indexedAborts(list, from, to, transactional, func(i int) error { return l.verifyTxns(context.Background(), list, i) })
}

// indexedAborts is abortedIn, but calls verify for each segment whose index needs it.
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

// nextWithMarkers returns the first segment from the i-th on that may end a transaction which began below an offset; len(list) if
// there is none.
//
// The producer snapshot at the base of a segment has a checksum, and names the open transactions. Beyond the offset those that began
// below it only become fewer. So if the same ones are open at two bases, none has ended in between. A segment is only ever skipped for
// that reason, so a lost snapshot costs time but hides no marker.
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
	if len(later) == 0 || changed(0) { // most transactions are short
		return i
	}
	return i + sort.Search(len(later), changed)
}

// openTxns is what the producer snapshot at the base of a segment says about transactions.
type openTxns struct {
	known        bool    // the snapshot is there, intact, and no placeholder
	firstOffsets []int64 // ascending
}

// openAtBase returns the first offsets of the transactions that began below an offset, and are open where a segment begins.
func (l *Log) openAtBase(s *segment, below int64) (firstOffsets []int64, known bool) {
	open := s.openTxns.Load()
	if open == nil {
		entries, err := l.readSnapshot(s.base)
		if err != nil && !logio.IsNotExist(err) && !errors.Is(err, ErrCorrupt) {
			return nil, false // the next try may succeed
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

// maxMarkerSearchBytes is how far a markerSearch reads beyond its range before the index is verified instead.
const maxMarkerSearchBytes = 12 << 20

var (
	errMarkersFar   = errors.New("the markers are far from the records")
	errMarkersFound = errors.New("all markers are found")
)

// markerSearch finds the aborted transactions of [from, to) without an index: the next marker of its producer decides each
// transactional batch. A transaction that began earlier seems to begin with its first batch in the range, which is the same to a reader.
type markerSearch struct {
	from, to       int64
	maxBytesBeyond int64
	producers      producer.Table
	aborted        []logfile.AbortedTxn
	bytes          int64 // that were read
	bytesBeyond    int64 // those of them after the range
}

// run searches. Errors: errMarkersFar, and those of reading.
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

// endAt returns the result of a search that damage has stopped.
func (m *markerSearch) endAt(d *Damage) ([]logfile.AbortedTxn, error) {
	undecided := min(d.Offset, m.producers.FirstOpen())
	if undecided < m.to {
		return nil, &undecidedError{damage: d, from: undecided}
	}
	return m.aborted, nil
}

// advance counts a batch, and returns an error if the search ends before it.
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
