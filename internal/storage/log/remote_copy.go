package log

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/producer"
)

// SealedSegments returns the sealed segments that contain offsets at or above from, in order. It
// loads the index of each segment; use FirstSealedSegments to limit that cost. With an error, it
// returns the segments before the one that failed.
func (l *Log) SealedSegments(from int64) ([]SealedSegment, error) {
	return l.FirstSealedSegments(from, math.MaxInt)
}

// FirstSealedSegments is like SealedSegments, but returns at most limit segments.
func (l *Log) FirstSealedSegments(from int64, limit int) ([]SealedSegment, error) {
	for {
		sealed, err := l.describeSealed(*l.segments.Load(), from, limit)
		if !errors.Is(err, errGone) {
			return sealed, l.writeFailed(err)
		}
		if err := l.checkUsable(); err != nil {
			return nil, err
		}
	}
}

func (l *Log) describeSealed(list []*segment, from int64, limit int) ([]SealedSegment, error) {
	var sealed []SealedSegment
	for i := max(floor(list, from), 0); i+1 < len(list) && len(sealed) < limit; i++ {
		one, err := l.describe(list[i], list[i+1].base)
		if err != nil {
			return sealed, err
		}
		sealed = append(sealed, one)
	}
	return sealed, nil
}

func (l *Log) describe(s *segment, end int64) (SealedSegment, error) {
	timestampMs, err := l.ageTimestamp(s)
	if logio.IsNotExist(err) {
		// The file may be missing because retention has just removed the segment. Do not report
		// that as a disk failure.
		if _, gone := l.topOf(s); gone != nil {
			err = gone
		}
	}
	if errors.Is(err, ErrCorrupt) {
		err = l.explainCorruption(s, err)
	}
	return SealedSegment{Base: s.base, End: end, Size: s.size.Load(), MaxTimestamp: timestampMs}, err
}

// explainCorruption finds out why a sealed segment's indexes are wrong or cannot be built. If the
// segment's batches are damaged, it notes the damage for a later repair, and returns an error that
// describes the damage. Otherwise it rebuilds the indexes, and returns the cause argument.
func (l *Log) explainCorruption(s *segment, cause error) error {
	if errors.Is(cause, ErrDamaged) {
		return cause
	}
	f, err := s.acquire()
	if err != nil {
		return err
	}
	defer f.release()
	seen := l.revision()
	if err := l.findDamage(s, f, seen, s.size.Load(), 0, s.base); !errors.Is(err, errReadAgain) {
		return err
	}
	if damaged := s.trust.published.Load(); damaged != nil {
		return (*damaged)[0]
	}
	return cause
}

// SizeFrom returns the total size of the segments from the given offset to the end of the log. It
// also returns the number and size of the sealed segments among them. It does no I/O.
func (l *Log) SizeFrom(from int64) (bytes int64, sealed int, sealedBytes int64) {
	list := *l.segments.Load()
	for _, s := range list[max(floor(list, from), 0) : len(list)-1] {
		sealed++
		sealedBytes += s.size.Load()
	}
	return sealedBytes + list[len(list)-1].size.Load(), sealed, sealedBytes
}

// OpenSegment opens a sealed segment, identified by its base offset, for upload to the remote
// store. It returns ErrOffsetOutOfRange if the segment does not exist or is not below the high
// watermark. Other errors are ErrCorrupt, ErrDirOffline and ErrClosed.
func (l *Log) OpenSegment(base int64) (*SegmentCopy, error) {
	seen := l.revision()
	c, err := l.openSegment(base)
	if errors.Is(err, errGone) || err != nil && l.rewrittenSince(seen) {
		return nil, l.segmentGone(base)
	}
	return c, l.writeFailed(err)
}

// segmentGone returns the error for a segment that is not, or no longer, in the log.
func (l *Log) segmentGone(base int64) error {
	if err := l.checkUsable(); err != nil {
		return err
	}
	return fmt.Errorf("%w: %s has no sealed and committed segment at %d", ErrOffsetOutOfRange, l.o.Dir, base)
}

func (l *Log) openSegment(base int64) (*SegmentCopy, error) {
	if !l.epochs.compared.Load() {
		if err := l.compareEpochs(); err != nil {
			return nil, err
		}
	}
	if err := l.noteBeforeCopy(); err != nil {
		return nil, err
	}
	l.mu.Lock()
	list := *l.segments.Load()
	epochs := l.epochs.entries()
	snapshots := slices.Clone(l.snapshots)
	seen := l.revision()
	l.mu.Unlock()

	i := floor(list, base)
	// Only committed records may be uploaded, because later ones can still be truncated.
	if i < 0 || i+1 == len(list) || list[i].base != base || list[i+1].base > l.HighWatermark() {
		return nil, errGone
	}
	s := list[i]
	sealed, err := l.describe(s, list[i+1].base)
	if err != nil {
		return nil, err
	}
	// Flush the records before uploading them. If a power failure lost them locally, new records
	// would reuse their offsets. With Apache Kafka's controller, the new records could even get the
	// same leader epoch. They would then be mistaken for the uploaded ones.
	if err := l.Flush(sealed.End); err != nil {
		return nil, err
	}
	c := &SegmentCopy{SealedSegment: sealed}
	for _, e := range epochs {
		if e.Start >= sealed.End {
			c.LaterEpochs = append(c.LaterEpochs, e.Epoch)
		}
	}
	epochs = before(epochs, sealed.End)
	c.Epochs = slices.Clone(epochsFrom(epochs, base))
	c.Indexes.Epochs = logfile.EncodeEpochCheckpoint(epochs)
	c.Indexes.Producers, err = l.snapshotAfter(list[:i+1], sealed.End, snapshots)
	// Continue if the producer state of the already offloaded records is lost. No retry can restore
	// that state, so it must not block the upload.
	if err != nil && !errors.Is(err, errRemoteProducersLost) {
		return nil, err
	}
	// Verify the transaction index now, because it is never verified once it is in the remote
	// store. Do so even if the segment has no transaction index, because the index file may have
	// been lost.
	if err := l.verifyTxns(context.Background(), list, i); err != nil {
		return nil, err
	}
	c.Committed = l.committedAfter(sealed.End, c.Indexes.Producers)
	records := &checkedRecords{l: l, s: s, sealed: sealed, epochs: epochs, seen: seen, next: base, maxTimestampMs: -1}
	if err := records.open(&c.Indexes); err != nil {
		return nil, err
	}
	c.Records = records
	return c, nil
}

// noteBeforeCopy saves the log start offset in a file (logfile.RemoteNote) before a segment is
// uploaded. To free a full disk, an operator may delete the local files of uploaded segments.
// Without the saved offset, the log would then start at the first remaining local segment.
func (l *Log) noteBeforeCopy() error {
	l.structure.Lock() // Appends continue during the syncs.
	defer l.structure.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	return l.trySaveRemoteNote()
}

// snapshotAfter returns the encoded producer snapshot for the given end offset, where the last
// segment in list ends. If the snapshot file is missing or damaged, it rebuilds the state from an
// earlier snapshot and the batches after it.
//
// If the producer state of the remote records is lost, it returns errRemoteProducersLost, together
// with a snapshot that covers only the local batches.
func (l *Log) snapshotAfter(list []*segment, end int64, snapshots []int64) ([]byte, error) {
	ps, from, err := l.producersAtOrBefore(end, list[0].base, snapshots)
	if err != nil && !errors.Is(err, errRemoteProducersLost) {
		return nil, err
	}
	if from < end {
		for _, s := range list[max(floor(list, from), 0):] {
			err := l.walkChecked(s, from, l.stateReplayer(ps, s))
			if err != nil {
				return nil, err
			}
		}
	}
	return logfile.EncodeSnapshot(ps.Snapshot()), err
}

// checkAheadBytes is how many bytes checkedRecords checks at a time, rounded up to whole batches.
const checkAheadBytes = 256 << 10

// checkedRecords reads a sealed segment for upload to the remote store. It verifies each batch and
// its index entries before returning the batch. The local segment is deleted after the upload, so
// damage must be found now, while another replica may still be intact.
type checkedRecords struct {
	l      *Log
	s      *segment
	sealed SealedSegment
	epochs []logfile.EpochStart
	// seen is the log's count of truncations and repairs at the time when the segment was opened.
	seen revision

	file     Slice // file covers the whole segment.
	position int64 // position is the number of bytes that Read has returned.
	checked  int64 // checked is the position up to which the batches are verified.
	err      error // err is the first error, which all later reads return.

	// These fields carry the state of the verification from one chunk to the next.
	next           int64
	maxTimestampMs int64
	offsets        []logfile.OffsetEntry // offsets and times hold the index entries not yet verified.
	times          []logfile.TimeEntry
}

// open opens the segment's log file for reading, and stores the segment's encoded indexes in
// *indexes.
func (r *checkedRecords) open(indexes *SegmentIndexes) error {
	s := r.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.load(); err != nil {
		return err
	}
	if len(s.trust.damaged) > 0 {
		return s.trust.damaged[0]
	}
	if err := s.txn.load(s.fs, s.path(logfile.TxnIndexSuffix), s.base); err != nil {
		return err
	}
	f, err := s.acquireLocked()
	if err != nil {
		return err
	}
	r.file = Slice{file: f, cuts: f.cuts.Load(), n: int(r.sealed.Size)}
	r.offsets = slices.Clone(s.idx.Entries)
	r.times = slices.Clone(s.tidx.Entries)
	indexes.Offsets = s.idx.Encode([]byte{}, 0)
	indexes.Times = s.tidx.Encode([]byte{}, 0)
	for _, txn := range s.txn.list {
		indexes.Transactions = txn.AppendTo(indexes.Transactions)
	}
	return nil
}

func (r *checkedRecords) Read(p []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	if r.position == r.sealed.Size {
		return 0, io.EOF
	}
	n, err := r.read(p)
	// If the segment was removed or the log was truncated meanwhile, the bytes may belong to other
	// records. Report the segment as gone, and not as damaged.
	if _, gone := r.l.topOf(r.s); gone != nil || r.l.rewrittenSince(r.seen) {
		err = errGone
	}
	switch {
	case errors.Is(err, errGone):
		r.err = r.l.segmentGone(r.s.base)
	case err != nil:
		r.err = r.l.writeFailed(err)
	default:
		r.position += int64(n)
		return n, nil
	}
	return 0, r.err
}

func (r *checkedRecords) read(p []byte) (int, error) {
	if r.position == r.checked {
		if err := r.checkAhead(); err != nil {
			return 0, err
		}
	}
	p = p[:min(int64(len(p)), r.checked-r.position)]
	n, err := r.file.ReadAt(p, r.position)
	if n == len(p) {
		return n, nil
	}
	if err == nil || errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return 0, err
}

// checkAhead verifies the next chunk of batches before it is uploaded. If a batch is damaged,
// checkAhead notes the damage for a later repair. If an index is wrong, it rebuilds the index for
// the next upload attempt. In both cases it returns an error.
func (r *checkedRecords) checkAhead() error {
	size := r.sealed.Size
	n := r.l.inspect(r.s, r.file.file, size, r.sealed.End, r.next)
	defer n.w.Close()
	var wrong error
	reached, offset, bad, err := n.run(r.checked, min(r.checked+checkAheadBytes, size), func(bytes int) error {
		b, _, err := n.w.Header(n.before, size)
		if err != nil {
			return err
		}
		wrong = r.compare(b, n.before, n.before+int64(bytes))
		return wrong
	})
	switch {
	case errors.Is(wrong, errBadIndex):
		return r.l.explainCorruption(r.s, fmt.Errorf("%s: %w; it was rebuilt", r.s.path(logfile.LogSuffix), wrong))
	case wrong != nil:
		return r.damaged(n.before, n.beforeEnd, wrong)
	case bad != nil:
		return r.damaged(reached, offset, bad)
	case err != nil:
		return err
	}
	r.checked = reached
	r.next = n.next
	return nil
}

// compare checks the batch at the bytes [position, end) against the leader epochs and the indexes
// that are uploaded with it.
func (r *checkedRecords) compare(b record.Batch, position, end int64) error {
	if known := epochAt(r.epochs, b.BaseOffset()); known >= 0 && b.LeaderEpoch() >= 0 && b.LeaderEpoch() != known {
		return fmt.Errorf("%w: leader epoch %d at offset %d, which was written in %d", ErrCorrupt, b.LeaderEpoch(), b.BaseOffset(), known)
	}
	last := int32(b.LastOffset() - r.s.base)
	if len(r.offsets) > 0 && int64(r.offsets[0].Position) < end {
		if r.offsets[0] != (logfile.OffsetEntry{Offset: last, Position: int32(position)}) {
			return errBadIndex
		}
		r.offsets = r.offsets[1:]
	}
	r.maxTimestampMs = max(r.maxTimestampMs, b.MaxTimestamp())
	for len(r.times) > 0 && r.times[0].Offset <= last {
		if r.times[0].TimestampMs != r.maxTimestampMs {
			return errBadIndex
		}
		r.times = r.times[1:]
	}
	if end == r.sealed.Size && r.maxTimestampMs > r.sealed.MaxTimestamp {
		return errBadIndex
	}
	return nil
}

// damaged records that the segment is damaged at the given position, and returns an error that
// describes the damage.
func (r *checkedRecords) damaged(position, offset int64, cause error) error {
	err := r.l.damagedAt(r.s, r.file.file, r.seen, r.sealed.Size, r.sealed.End, position, offset, cause)
	if !errors.Is(err, errReadAgain) {
		return err
	}
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	if d := r.s.trust.at(position); d != nil {
		return d
	}
	return errGone
}

func (r *checkedRecords) Close() error {
	r.file.Close()
	r.err = fmt.Errorf("%w: the copy of segment %d of %s", ErrClosed, r.s.base, r.l.o.Dir)
	return nil
}

// committedAfter returns the producers whose transactions were open at the end of a segment, and
// have committed since. The arguments are the segment's end offset, and the producer snapshot at
// that offset.
//
// The last stable offset must have reached the segment's end. All the transactions have then ended,
// so any that is not listed as aborted has committed.
//
// On any error it returns nil, because damage in a later segment must not block this segment's
// upload.
func (l *Log) committedAfter(end int64, snapshot []byte) []int64 {
	producers, err := producer.ParseStates(l.o.Dir, snapshot)
	open := slices.DeleteFunc(producers, func(p producer.State) bool { return p.CurrentTxnStartOffset < 0 })
	seen := l.revision()
	if err != nil || len(open) == 0 || l.LastStableOffset() < end {
		return nil
	}
	aborted, err := l.LocalAborted(end-1, end)
	if err != nil || l.rewrittenSince(seen) || l.LocalStartOffset() >= end {
		return nil
	}
	isAborted := map[int64]bool{}
	for _, txn := range aborted {
		isAborted[txn.ProducerID] = true
	}
	var committed []int64
	for _, p := range open {
		if !isAborted[p.ProducerID] {
			committed = append(committed, p.ProducerID)
		}
	}
	return committed
}
