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

// ErrDamaged: records are damaged on disk (KAFKA_STORAGE_ERROR: clients ask again, another replica or after the repair;
// CORRUPT_MESSAGE would stop a Java consumer). The error is a *Damage, which is also an ErrCorrupt.
var ErrDamaged = errors.New("damaged records")

// Damage is a damaged range of a segment file. Reading there returns it as the error.
type Damage struct {
	Topic         string
	Partition     int32
	File          string
	Position, End int64 // bytes; End is where the next intact batch begins, or the segment's end
	Offset        int64 // the first damaged one
	EndOffset     int64 // the first one after the range
	Cause         error

	segment int64 // its base offset
	top     int64 // all offsets of the segment are lower; MaxInt64 for the last segment of a log that is not open
}

// Tail reports whether nothing intact follows the range in the whole log.
func (d *Damage) Tail() bool { return d.EndOffset == math.MaxInt64 }

func (d *Damage) Error() string {
	last := fmt.Sprintf("to %d", d.EndOffset-1)
	if d.Tail() {
		last = "on"
	}
	return fmt.Sprintf("%v: %v: topic %s partition %d: %s: position %d to %d, offset %d %s: %v", ErrDamaged, ErrCorrupt, d.Topic, d.Partition, d.File, d.Position, d.End, d.Offset, last, d.Cause)
}

// Unwrap makes it an ErrDamaged and an ErrCorrupt.
func (d *Damage) Unwrap() []error { return []error{ErrDamaged, ErrCorrupt} }

// errReadAgain: the read found new damage or a wrong index, which is now noted or rebuilt. The caller reads again.
var errReadAgain = errors.New("look again")

// inspection checks the batches of a segment in order: the checksum, and by comparison with the neighbours the fields that the
// checksum does not cover.
type inspection struct {
	w      *record.Scanner
	s      *segment // learns of transactional records; may be nil
	base   int64    // of the segment
	size   int64    // its batches end here
	top    int64    // all offsets of the segment are lower
	epochs *epochs  // nil: not known
	next   int64    // the lowest offset that the next batch may have; -1: unknown

	trustedTo int64           // the checksums of the batches before this position are known to be right
	headers   *record.Scanner // reads their headers, in smaller chunks than w

	before    int64 // position of the last batch
	beforeEnd int64 // the offset that was expected there
	gap       bool  // offsets are missing before it
	epoch     int32 // of the last batch; -1: unknown
	earlier   int32 // of the batch before that
}

// run checks the batches from a position up to another one. It returns where it stopped: if bad is set, at the bad batch, with
// the offset that was expected there.
func (n *inspection) run(from, to int64, throttle func(int) error) (reached, offset int64, bad, err error) {
	n.reset()
	return n.advance(from, to, throttle)
}

// reset forgets the last batches.
func (n *inspection) reset() { n.before, n.epoch, n.earlier = -1, -1, -1 }

// advance is run for batches that follow those of the last call.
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
		// The checksum does not cover its base offset. The next batch shows whether that is right.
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

// errEpochBefore: the leader epoch of the previous batch is wrong.
var errEpochBefore = fmt.Errorf("%w: the batch's leader epoch is above that of the next", record.ErrCorrupt)

// errBatchBefore: the offset of the previous batch is wrong.
var errBatchBefore = fmt.Errorf("%w: the batch's offsets overlap those of the next", record.ErrCorrupt)

// follows compares what is not part of a batch's checksum with the batches before.
func (n *inspection) follows(b record.Batch) error {
	first, last := b.BaseOffset(), b.LastOffset()
	switch {
	case n.next >= 0 && first < n.next && n.gap:
		return errBatchBefore
	case n.next >= 0 && first < n.next, first < n.base, b.LastOffsetDelta() < 0, last >= n.top:
		return fmt.Errorf("%w: offsets %d to %d, expected from %d to below %d", record.ErrCorrupt, first, last, max(n.next, n.base), n.top)
	}
	// The checksum does not cover the epoch either. An epoch is wrong if it differs from the checkpoint and does not fit the
	// neighbours. Without the checkpoint, the neighbours show which of them is wrong.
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

// topOf returns an offset above all offsets of a segment.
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

// inspect prepares a check of a segment's batches. next is the lowest offset that the first one may have.
func (l *Log) inspect(s *segment, f vfs.File, size, top, next int64) *inspection {
	return &inspection{w: record.NewScanner(f, logfile.ScanChunk), s: s, base: s.base, size: size, top: top, epochs: l.epochs, next: next}
}

// findDamage checks the batches from lo to size, and notes the first damage. lo must be the start of a batch whose offset is at
// least first. If the records are intact, the indexes are wrong, and it rebuilds them. The caller has taken seen before the other
// arguments. Error: errReadAgain, or an error of reading.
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

// damagedAt notes new damage. pos is the position of the first bad batch. Error: as for findDamage.
func (l *Log) damagedAt(s *segment, f vfs.File, seen revision, size, top, pos, offset int64, cause error) error {
	d := &Damage{Topic: l.o.Topic, Partition: l.o.Partition, File: s.path(logfile.LogSuffix), Position: pos, Offset: offset, Cause: cause, segment: s.base, top: top}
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

// nextIntact finds the next batch after a damaged one: at the end that the damaged batch claims, if a batch begins there,
// otherwise by a search.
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

// sizeOr0 is the size in a batch's header, or 0 if it is invalid.
func sizeOr0(head []byte) int64 {
	n, err := record.SizeOf(head)
	if err != nil || n < record.HeaderSize {
		return 0
	}
	return n
}

// rebuildIndexes rebuilds the indexes of a segment.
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
	l.totals.Store(nil) // the largest timestamp may have been wrong
	if err := s.rebuild(); err != nil {
		return err
	}
	s.loaded = true
	if s == l.active() {
		s.appending = false
	}
	return errReadAgain
}

// Damages returns the known damage, by offset. It takes no lock.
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

// DamageOf returns the damaged range in an error of a log or a read; false if it has none.
func DamageOf(err error) (Damage, bool) {
	if d, ok := errors.AsType[*Damage](err); ok {
		return *d, true
	}
	return Damage{}, false
}
