package log

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/producer"
)

// A transaction index duplicates the abort markers of its segment, and contains no checksum. A
// wrong index would give aborted records to read_committed consumers. So an index is used only once
// it is verified in one of these ways:
//   - This process has written it.
//   - It matches a checksum that was saved separately (see segment_txn_checksums.go).
//   - It has been compared with the segment's batches.
//
// Logs without transactions skip the verification.

var errUnverified = errors.New("the transaction index is not verified")

// verifiedAborted appends to dst the segment's aborted transactions that overlap the given offset
// range. It returns errUnverified if the transaction index cannot be trusted until it has been
// compared with the segment's batches.
func (s *segment) verifiedAborted(
	dst []logfile.AbortedTxn, from, to int64, transactional bool,
) (_ []logfile.AbortedTxn, done bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	err = s.loadTxns()
	if errors.Is(err, ErrCorrupt) || err == nil && !s.txn.verified && (transactional || len(s.txn.list) > 0) {
		err = errUnverified
	}
	if err != nil {
		return nil, false, err
	}
	dst, done = s.txn.overlapping(dst, from, to)
	return dst, done, nil
}

// verifyTxnsIfWorthwhile starts to verify the transaction index of s in the background, once that
// pays off. While the index is unverified, each read must scan part of the segment for transaction
// markers, and passes the size of its scan as searchedBytes. Verification starts when the scans add
// up to a quarter of the segment.
func (l *Log) verifyTxnsIfWorthwhile(s *segment, searchedBytes int64) {
	if s.searchedBytes.Add(searchedBytes) < s.size.Load()/4 || l.o.InTurn == nil || s.verifyQueued.Swap(true) {
		return
	}
	l.o.InTurn(func(ctx context.Context) {
		list := *l.segments.Load()
		if i := floor(list, s.base); i >= 0 && list[i] == s {
			if err := l.verifyTxns(ctx, list, i); err != nil {
				l.slog.Debug("cannot verify a transaction index", "segment", s.base, "error", l.writeFailed(err))
			}
		}
		s.searchedBytes.Store(0)
		s.verifyQueued.Store(false)
	})
}

// verifyTxns compares the transaction index of the segment list[i] with its batches, and rebuilds
// the index if they differ. If the segment is damaged, it returns the *Damage and leaves the index
// unverified. The unreadable batches could contain an abort marker that is missing from the index.
func (l *Log) verifyTxns(ctx context.Context, list []*segment, i int) error {
	s := list[i]
	s.verifying.Lock() // Concurrent callers wait for the first verification.
	defer s.verifying.Unlock()
	s.mu.Lock()
	verified := s.loadTxns() == nil && s.txn.verified
	s.mu.Unlock()
	if verified {
		return nil
	}
	l.mu.Lock()
	truncations, snapshots := l.truncations, slices.Clone(l.snapshots)
	l.mu.Unlock()
	// Verify only up to the current log end. Later appends write their own index entries.
	end := l.end.Load()
	if i+1 < len(list) {
		end = min(end, list[i+1].base)
	}
	txns, err := l.txnsOf(ctx, list[:i+1], end, snapshots)
	if errors.Is(err, errRemoteProducersLost) {
		if s.acceptTxnsWith(txns) {
			return nil
		}
		err = nil
	}
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.truncations != truncations {
		return errGone // the log was truncated meanwhile, so the caller tries again
	}
	if err := l.replaceTxns(s, txns, end); err != nil {
		return err
	}
	l.saveTxnChecksums(s)
	return nil
}

// acceptTxnsWith marks the transaction index as verified if it is readable and covers all of txns.
// It reports whether it did so.
func (s *segment) acceptTxnsWith(txns []logfile.AbortedTxn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.loadTxns() != nil {
		return false
	}
	for _, txn := range txns {
		i, found := slices.BinarySearchFunc(s.txn.list, txn.LastOffset, compareMarker)
		if !found || s.txn.list[i].ProducerID != txn.ProducerID || s.txn.list[i].FirstOffset > txn.FirstOffset {
			return false
		}
	}
	s.txn.verified = true
	return true
}

func compareMarker(txn logfile.AbortedTxn, offset int64) int {
	return cmp.Compare(txn.LastOffset, offset)
}

// txnsOf replays the batches to find the transactions that were aborted in the last segment of
// list, before the given end offset. If the error is errRemoteProducersLost, txns is still set, but
// may lack transactions that began in remote segments.
func (l *Log) txnsOf(ctx context.Context, list []*segment, end int64, snapshots []int64) (txns []logfile.AbortedTxn, err error) {
	s := list[len(list)-1]
	ps, from, err := l.producersAtOrBefore(s.base, list[0].base, snapshots)
	if err != nil && !errors.Is(err, errRemoteProducersLost) {
		return nil, err
	}
	for _, before := range list[max(floor(list, from), 0):] {
		replay := replayer(ps, before, func(txn logfile.AbortedTxn) error {
			if before == s && txn.LastOffset < end {
				txns = append(txns, txn)
			}
			return nil
		})
		err := l.walkChecked(before, from, func(b record.Batch, w *record.Scanner, pos, limit int64) error {
			return cmp.Or(ctx.Err(), replay(b, w, pos, limit))
		})
		if err != nil {
			return nil, err
		}
	}
	return txns, err
}

// walkChecked calls the callback for the batches of s, from near the given offset to the end of the
// segment. It validates each batch and its base offset, because a damaged offset could hide a
// transaction marker. It records and returns any damage that it finds. The caller must not hold
// l.mu.
func (l *Log) walkChecked(s *segment, from int64, do func(b record.Batch, w *record.Scanner, pos, limit int64) error) error {
	size := s.size.Load()
	top, err := l.topOf(s)
	if err != nil {
		return err
	}
	f, err := s.acquire()
	if err != nil {
		return err
	}
	defer f.release()
	w := record.NewScanner(f, logfile.ScanChunk)
	defer w.Close()
	s.mu.Lock()
	lo, _, next, _ := s.trust.window(s.base, from, size)
	s.mu.Unlock()
	for pos := max(s.positionNear(from), lo); pos < size; {
		if d := s.trust.around(pos); d != nil {
			return d
		}
		b, bytes, err := w.Check(pos, size)
		if err == nil && (b.BaseOffset() < next || b.LastOffset() >= top) {
			err = fmt.Errorf("%w: position %d: offset %d, expected from %d to below %d", ErrCorrupt, pos, b.BaseOffset(), next, top)
		}
		if record.IsBadBatch(err) || errors.Is(err, io.ErrUnexpectedEOF) {
			return l.damageFrom(s, lo, logio.Corruptf(s.path(logfile.LogSuffix), "%v", err))
		}
		if err != nil {
			return err
		}
		next = b.NextOffset()
		if next > from {
			if err := do(b, w, pos, size); err != nil {
				return err
			}
		}
		pos += bytes
	}
	return nil
}

// damageFrom returns the error for an invalid batch that a read has found at the given position. It
// verifies the whole segment, and returns the first *Damage that ends after the position. If there
// is none, an index entry was wrong or the log has changed, and it returns the read's own error,
// cause.
func (l *Log) damageFrom(s *segment, position int64, cause error) error {
	if err := l.scrubSegment(s, nil); err != nil {
		return err
	}
	for _, d := range l.Damages() {
		if d.segment == s.base && d.End > position {
			return &d
		}
	}
	return cause
}

// errRemoteProducersLost means that the log has no producer snapshot for its records in the remote
// store. So transactions that began in those records are unknown. A rebuilt transaction index would
// lack their aborts, and read_committed consumers would get the aborted records.
var errRemoteProducersLost = errors.New("no producer snapshot has the state after the remote records")

// producersAtOrBefore loads the newest intact producer snapshot at or below offset. It returns the
// producer state and the snapshot's offset.
//
// If there is no such snapshot, it returns an empty state and the value of first. If the log has
// older records in the remote store, an empty state lacks their producers, so it also returns
// errRemoteProducersLost.
func (l *Log) producersAtOrBefore(offset, first int64, snapshots []int64) (*producer.Table, int64, error) {
	ps := new(producer.Table)
	for _, at := range slices.Backward(snapshots) {
		if at > offset || at > first && l.mayBePlaceholder(at) {
			continue
		}
		entries, err := l.readSnapshot(at)
		if err == nil {
			ps.Restore(entries, math.MinInt64)
			l.noteRestored(ps, at)
			return ps, at, nil
		}
		if !errors.Is(err, ErrCorrupt) && !logio.IsNotExist(err) {
			return nil, 0, err
		}
	}
	ps.Reset()
	if l.HasRemotePart() {
		return ps, first, errRemoteProducersLost
	}
	return ps, first, nil
}

// replaceTxns replaces the entries of the segment's transaction index with txns, and marks the
// index as verified. It keeps the entries at or above the given end offset, and rewrites the file
// only if something has changed. The caller holds l.mu.
func (l *Log) replaceTxns(s *segment, txns []logfile.AbortedTxn, end int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.gone {
		return errGone
	}
	path := s.path(logfile.TxnIndexSuffix)
	x := &s.txn
	err := x.load(l.fs, path, s.base)
	if err != nil && !errors.Is(err, ErrCorrupt) {
		return err
	}
	n, _ := slices.BinarySearchFunc(x.list, end, compareMarker)
	// Keep the index entries that were appended during the verification, which have offsets >= end.
	// But drop any entry beyond this segment, because it must be corrupt.
	segmentEnd := l.next
	list := *l.segments.Load()
	if i := floor(list, s.base); i+1 < len(list) {
		segmentEnd = list[i+1].base
	}
	appended := slices.DeleteFunc(slices.Clone(x.list[n:]), func(txn logfile.AbortedTxn) bool {
		return txn.LastOffset < end || txn.LastOffset >= segmentEnd
	})
	txns = append(txns, appended...)
	if err == nil && slices.Equal(x.list, txns) {
		x.verified = true
		return nil
	}
	l.slog.Warn("rebuilding a transaction index that does not match its segment",
		"file", path, "entries", len(x.list), "transactions", len(txns), "error", err)
	x.list, x.loaded, x.verified = txns, true, true
	return x.replace(l.fs, path)
}

// replace rewrites the whole index file. If the write fails with a retriable error, replace returns
// nil, and the next x.add or x.sync tries again.
func (x *txnIndex) replace(fsys vfs.FS, path string) error {
	x.unwritten = 0
	if len(x.list) == 0 {
		return logio.RemoveFile(fsys, path)
	}
	err := vfs.ReplaceFile(fsys, path, logfile.EncodeTxnIndex(x.list), vfs.Synced)
	if logio.Retriable(err) {
		x.unwritten, x.dirty = len(x.list), true
		return nil
	}
	return err
}

// replayer returns a function that applies one batch of segment s to the producer state ps. If the
// batch aborts a transaction, the function passes that transaction to the given callback.
func replayer(
	ps *producer.Table, s *segment, aborted func(logfile.AbortedTxn) error,
) func(record.Batch, *record.Scanner, int64, int64) error {
	return func(b record.Batch, w *record.Scanner, pos, limit int64) (err error) {
		if !b.HasProducerID() {
			return nil
		}
		if b.IsTransactional() {
			s.trust.transactional.Store(true)
		}
		if b.IsControl() {
			if b, err = w.Batch(pos, limit); err != nil {
				return corruptBatch(s, err)
			}
		}
		if err := ps.Replay(b, aborted); err != nil {
			return corruptBatch(s, err)
		}
		return nil
	}
}

func ignoreAborted(logfile.AbortedTxn) error { return nil }
