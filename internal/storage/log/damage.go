package log

import (
	"errors"
	"fmt"
	"io"
	"math"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// ErrDamaged means that records on disk are damaged. The returned error is a *Damage, which also
// matches ErrCorrupt. Clients get KAFKA_STORAGE_ERROR and retry, whereas CORRUPT_MESSAGE would stop
// a Java consumer.
var ErrDamaged = errors.New("damaged records")

// Damage describes a damaged range of a segment file. A read of that range returns the *Damage as
// its error.
type Damage struct {
	Topic     string
	Partition int32
	File      string
	// Position and End bound the damaged bytes. End is the start of the next intact batch, or the
	// end of the segment.
	Position, End int64
	Offset        int64 // Offset is the first damaged offset.
	EndOffset     int64 // EndOffset is the first offset after the damaged range.
	Cause         error

	segment int64 // segment is the base offset of the damaged segment.
	// top is an exclusive upper bound of the segment's offsets. It is MaxInt64 for the last segment
	// of a log that could not be opened.
	top int64
}

// Tail reports whether the damage extends to the end of the log, with no intact batch after it.
func (d *Damage) Tail() bool { return d.EndOffset == math.MaxInt64 }

func (d *Damage) Error() string {
	last := fmt.Sprintf("to %d", d.EndOffset-1)
	if d.Tail() {
		last = "on"
	}
	return fmt.Sprintf("%v: %v: topic %s partition %d: %s: position %d to %d, offset %d %s: %v",
		ErrDamaged, ErrCorrupt, d.Topic, d.Partition, d.File, d.Position, d.End, d.Offset, last, d.Cause)
}

// Unwrap makes the error match both ErrDamaged and ErrCorrupt.
func (d *Damage) Unwrap() []error { return []error{ErrDamaged, ErrCorrupt} }

// errReadAgain tells the caller to repeat a read, because new damage was recorded, an index was
// rebuilt, or the log changed during the read.
var errReadAgain = errors.New("look again")

// inspection verifies consecutive batches of a segment. The checksum of a batch does not cover its
// base offset or leader epoch, so these are compared with the neighbouring batches.
type inspection struct {
	w *record.Scanner
	// s is the inspected segment, or nil. Finding a transactional batch sets s.trust.transactional.
	s      *segment
	base   int64   // base is the base offset of the segment.
	size   int64   // size is the position at which the batches end.
	top    int64   // top is an exclusive upper bound of the segment's valid offsets.
	epochs *epochs // epochs is nil if the log's leader epochs cannot be trusted.
	next   int64   // the lowest offset that the next batch may have; -1: unknown

	trustedTo int64 // the checksums of the batches before this position are known to be right
	// headers is the scanner for the batches before trustedTo. It reads small chunks, because only
	// the batch headers are needed.
	headers *record.Scanner

	before    int64 // before is the position of the previous batch, or -1.
	beforeEnd int64 // beforeEnd is the offset at which the previous batch was expected to start.
	gap       bool  // gap is true if offsets were skipped before the previous batch.
	epoch     int32 // epoch is the leader epoch of the previous batch, or -1.
	earlier   int32 // earlier is the leader epoch two batches back, or -1.
}

// run verifies the batches between two file positions. It calls throttle, unless nil, after each
// batch. Its results are:
//   - reached: the position at which it stopped.
//   - offset: the offset that it expected there.
//   - bad: why the batch there is invalid, or nil.
//   - err: an error from reading or from throttle.
func (n *inspection) run(from, to int64, throttle func(int) error) (reached, offset int64, bad, err error) {
	n.reset()
	return n.advance(from, to, throttle)
}

// reset forgets the previous batches, so that a check can start at another position.
func (n *inspection) reset() { n.before, n.epoch, n.earlier = -1, -1, -1 }

// advance is like run, but continues the previous call: it checks the first batch against the last
// batches of that call.
func (n *inspection) advance(from, to int64, throttle func(int) error) (reached, offset int64, bad, err error) {
	pos := from
	for pos < to {
		b, size, err := n.batchAt(pos)
		if err == nil {
			err = n.follows(b)
		}
		switch {
		case errors.Is(err, errBatchBefore), errors.Is(err, errEpochBefore):
			return n.before, n.beforeEnd, err, nil
		case record.IsBadBatch(err) || errors.Is(err, record.ErrOldMagic) || errors.Is(err, io.ErrUnexpectedEOF):
			return pos, n.next, err, nil
		case err != nil:
			return pos, n.next, nil, err
		}
		if n.s != nil && b.IsTransactional() {
			n.s.trust.transactional.Store(true)
		}
		n.gap = n.next >= 0 && b.BaseOffset() > n.next
		n.before, n.beforeEnd = pos, n.next
		if n.next < 0 {
			n.beforeEnd = b.BaseOffset()
		}
		n.next, n.epoch, n.earlier = b.NextOffset(), b.LeaderEpoch(), n.epoch
		pos += size
		if throttle != nil {
			if err := throttle(int(size)); err != nil {
				return pos, n.next, nil, err
			}
		}
	}
	if n.gap && pos < n.size {
		// There was a gap in the offsets before the batch that was just checked. The cause is
		// either compaction or a damaged base offset in that batch. If the batch overlaps the next
		// one, the cause is damage.
		if b, _, err := n.w.Header(pos, n.size); err == nil && b.BaseOffset() < n.next {
			return n.before, n.beforeEnd, errBatchBefore, nil
		}
	}
	return pos, n.next, nil, nil
}

// batchAt returns the header and the size of the batch at a position, if its checksum is right.
func (n *inspection) batchAt(pos int64) (record.Batch, int64, error) {
	if pos < n.trustedTo {
		b, size, err := n.headers.Header(pos, n.size)
		if err != nil || pos+size <= n.trustedTo {
			return b, size, err
		}
	}
	return n.w.Check(pos, n.size)
}

// errEpochBefore means that the leader epoch of the previous batch is wrong.
var errEpochBefore = fmt.Errorf("%w: the batch's leader epoch is above that of the next", record.ErrCorrupt)

// errBatchBefore means that the offset of the previous batch is wrong.
var errBatchBefore = fmt.Errorf("%w: the batch's offsets overlap those of the next", record.ErrCorrupt)

// follows checks the base offset and the leader epoch of b, which its checksum does not cover,
// against the previous batches.
func (n *inspection) follows(b record.Batch) error {
	first, last := b.BaseOffset(), b.LastOffset()
	switch {
	case n.next >= 0 && first < n.next && n.gap:
		return errBatchBefore
	case n.next >= 0 && first < n.next, first < n.base, b.LastOffsetDelta() < 0, last >= n.top:
		return fmt.Errorf("%w: offsets %d to %d, expected from %d to below %d", record.ErrCorrupt, first, last, max(n.next, n.base), n.top)
	}
	// If the log has a leader epoch checkpoint, a batch's epoch counts as damaged only if it
	// contradicts the checkpoint and is also out of order.
	//
	// Without a checkpoint, an epoch below the previous one means that either b or the previous
	// batch is damaged. The batch before those two decides. If the last three epochs are 3, 9, 4,
	// the 9 is wrong. If they are 3, 4, 1, the 1 is wrong.
	switch e := b.LeaderEpoch(); {
	case n.epochs == nil && e >= 0 && e < n.epoch && e >= n.earlier:
		return errEpochBefore
	case n.epochs == nil && e >= 0 && e < n.epoch:
		return fmt.Errorf("%w: leader epoch %d at offset %d after epoch %d", record.ErrCorrupt, e, first, n.epoch)
	case n.epochs != nil:
		if known := n.epochs.forOffset(first); known >= 0 && e != known && (e < n.epoch || e > n.epochs.latest()) {
			return fmt.Errorf("%w: leader epoch %d at offset %d, which was written in %d", record.ErrCorrupt, e, first, known)
		}
	}
	return nil
}

// topOf returns an exclusive upper bound of the offsets in s.
func (l *Log) topOf(s *segment) (int64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	list := *l.segments.Load()
	i := floor(list, s.base)
	switch {
	case i < 0 || list[i] != s:
		return 0, errGone
	case i+1 < len(list):
		return list[i+1].base, nil
	}
	return l.next, nil
}

// inspect prepares the verification of a segment. next is the lowest valid offset for the first
// batch.
func (l *Log) inspect(s *segment, f vfs.File, size, top, next int64) *inspection {
	return &inspection{w: record.NewScanner(f, logfile.ScanChunk), s: s, base: s.base, size: size, top: top, epochs: l.epochs, next: next}
}

// findDamage determines why a read failed. It verifies the batches from file position lo up to
// size, and records the first new damage. If there is none, the indexes must be wrong, and it
// rebuilds them. It returns errReadAgain in both cases.
//
// A batch must start at lo, and its base offset must be >= first. The seen argument is the log's
// count of truncations and repairs, taken before the other arguments were computed.
func (l *Log) findDamage(s *segment, f vfs.File, seen revision, size, lo, first int64) error {
	top, err := l.topOf(s)
	if err != nil {
		return err
	}
	for {
		n := l.inspect(s, f, size, top, first)
		reached, offset, bad, err := n.run(lo, size, nil)
		n.w.Close()
		if err != nil {
			return err
		}
		if l.rewrittenSince(seen) {
			return errReadAgain
		}
		s.markVerified(lo, reached)
		if bad == nil {
			return l.rebuildIndexes(s)
		}
		s.mu.Lock()
		known := s.trust.at(reached)
		s.mu.Unlock()
		if known == nil {
			return l.damagedAt(s, f, seen, size, top, reached, offset, bad)
		}
		lo, first = known.End, known.EndOffset
	}
}

// damagedAt records and logs a damaged range that begins with the invalid batch at pos. It then
// returns errReadAgain, so that the caller repeats its read.
func (l *Log) damagedAt(s *segment, f vfs.File, seen revision, size, top, pos, offset int64, cause error) error {
	d := &Damage{
		Topic:     l.o.Topic,
		Partition: l.o.Partition,
		File:      s.path(logfile.LogSuffix),
		Position:  pos,
		Offset:    offset,
		Cause:     cause,
		segment:   s.base,
		top:       top,
	}
	var err error
	if d.End, d.EndOffset, err = nextIntact(f, pos, size, offset, s.base, top); err != nil {
		return err
	}
	if err := l.addDamage(s, d, seen); err != nil {
		return err
	}
	l.Maintenance().RememberDamage()
	l.slog.Error("damaged records found; they are not served until they are repaired from another replica", "file", d.File,
		"position", d.Position, "bytes", d.End-d.Position, "offset", d.Offset, "end_offset", d.EndOffset, "cause", d.Cause)
	if l.o.Damaged != nil {
		l.o.Damaged(l)
	}
	return errReadAgain
}

// nextIntact finds the first intact batch after the damaged batch at pos, and returns its file
// position and base offset. It first looks where the damaged batch ends according to its length
// field, and then searches byte by byte. If no intact batch follows, it returns the arguments size
// and top, which are the segment's size and end offset.
func nextIntact(f io.ReaderAt, pos, size, offset, base, top int64) (end, endOffset int64, err error) {
	head := make([]byte, record.LogOverhead)
	if k, _ := f.ReadAt(head, pos); k == len(head) {
		if n, err := record.SizeOf(head); err == nil && n >= record.HeaderSize && pos+n < size {
			next := make([]byte, record.HeaderSize)
			if k, _ := f.ReadAt(next, pos+n); k == len(next) {
				at, first, found, err := logfile.FindBatch(f, pos+n, min(size, pos+n+sizeOr0(next)), offset, base)
				if found && at == pos+n && first < top || err != nil {
					return at, first, err
				}
			}
		}
	}
	for from := pos + 1; ; {
		at, first, found, err := logfile.FindBatch(f, from, size, offset, base)
		if !found || err != nil {
			return size, top, err
		}
		if first < top {
			return at, first, nil
		}
		from = at + 1
	}
}

// sizeOr0 returns the size in a batch's header, or 0 if it is invalid.
func sizeOr0(head []byte) int64 {
	n, err := record.SizeOf(head)
	if err != nil || n < record.HeaderSize {
		return 0
	}
	return n
}

// rebuildIndexes rebuilds the indexes of a segment from its batches. It then returns errReadAgain,
// so that the caller repeats its read.
func (l *Log) rebuildIndexes(s *segment) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.gone {
		return errGone
	}
	l.slog.Warn("rebuilding an index that does not match its segment", "file", s.path(logfile.IndexSuffix))
	s.loaded = false
	l.totals.Store(nil) // The cached totals may contain a timestamp from the wrong index.
	if err := s.rebuild(); err != nil {
		return err
	}
	s.loaded = true
	if s == l.active() {
		s.appending = false
	}
	return errReadAgain
}

// Damages returns the known damaged ranges of the log, sorted by offset. It takes no lock.
func (l *Log) Damages() (all []Damage) {
	if !l.damage.found.Load() {
		return nil
	}
	for _, s := range *l.segments.Load() {
		if list := s.trust.published.Load(); list != nil {
			for _, d := range *list {
				all = append(all, *d)
			}
		}
	}
	return all
}

// DamageOf returns the *Damage that err wraps, and whether there is one.
func DamageOf(err error) (Damage, bool) {
	if d, ok := errors.AsType[*Damage](err); ok {
		return *d, true
	}
	return Damage{}, false
}
