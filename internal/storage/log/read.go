package log

import (
	"errors"
	"fmt"
	"io"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// Read returns up to maxBytes of complete batches from one segment. It begins with the batch that
// contains offset, and ends below the offset limit, which is typically the high watermark or the
// log end. If atLeastOne is true, the first batch is returned even if it exceeds maxBytes. The
// caller must close the slice unless it is empty.
//
// Errors: ErrOffsetOutOfRange if offset is below the log start or above the end, ErrNotLocal if
// only the remote tier has it, ErrDirOffline, ErrClosed, ErrCorrupt.
func (l *Log) Read(offset, limit int64, maxBytes int, atLeastOne bool) (Slice, error) {
	slice, _, err := l.read(offset, limit, maxBytes, atLeastOne, false)
	return slice, err
}

// ReadCommitted is like Read, but also returns the aborted transactions whose records the consumer
// must skip. limit must be at most the last stable offset. Both results come from the same
// segments, even during a compaction.
func (l *Log) ReadCommitted(offset, limit int64, maxBytes int, atLeastOne bool) (Slice, []logfile.AbortedTxn, error) {
	return l.read(offset, limit, maxBytes, atLeastOne, true)
}

func (l *Log) read(offset, limit int64, maxBytes int, atLeastOne, committed bool) (Slice, []logfile.AbortedTxn, error) {
	looks := 0
	for {
		seen := l.revision()
		published := l.segments.Load()
		list := *published
		tail := list[len(list)-1].size.Load()
		end, start := l.end.Load(), l.start.Load()
		if offset < start || offset > end {
			return Slice{}, nil, fmt.Errorf("%w: %d, %s has %d to %d", ErrOffsetOutOfRange, offset, l.dir, start, end)
		}
		if offset >= min(limit, end) {
			return Slice{}, nil, nil
		}
		if offset < list[0].base && l.remote.possible.Load() {
			return Slice{}, nil, ErrNotLocal
		}
		var slice Slice
		err := list[max(floor(list, offset), 0)].awaitDescriptor()
		if err == nil {
			slice, err = l.readSegments(list, offset, limit, maxBytes, atLeastOne)
		}
		if errors.Is(err, errReadAgain) {
			looks++
			if looks < maxReadAgain {
				continue
			}
			err = logio.Corruptf(l.dir, "offset %d: the records or their index change while they are read", offset)
		}
		var txns []logfile.AbortedTxn
		if err == nil && committed && slice.n > 0 {
			if txns, err = l.abortedForRead(list, max(offset, slice.start), min(limit, slice.bound)); err != nil {
				slice.Close()
			}
			if e, ok := errors.AsType[*undecidedError](err); ok && e.from > max(offset, slice.start) {
				limit = e.from
				continue
			}
		}
		switch {
		case err == nil && slice.n == 0 && !slice.full &&
			(published != l.segments.Load() || tail != list[len(list)-1].size.Load()):
			// The read found nothing, but the log has changed since it began. Read again.
		case err == nil:
			return slice, txns, nil
		case errors.Is(err, errGone):
			// Retention or compaction removed the segment during the read, or the log is closed.
			if err := l.checkUsable(); err != nil {
				return Slice{}, nil, err
			}
		case l.rewrittenSince(seen):
			// The failure may come from a truncation or a repair during the read.
		default:
			return Slice{}, nil, l.writeFailed(err)
		}
	}
}

// maxReadAgain limits how often a read starts again because it found new damage or wrong indexes.
const maxReadAgain = 100

// checkUsable takes mu, and returns an error if the log can no longer be used. A read calls it when
// its segment has disappeared (errGone). If the log is still usable, only the list of segments has
// changed, and the read can be retried.
func (l *Log) checkUsable() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.usable()
}

func (l *Log) readSegments(list []*segment, offset, limit int64, maxBytes int, atLeastOne bool) (Slice, error) {
	i := floor(list, offset)
	if i < 0 {
		return Slice{}, errGone
	}
	// After compaction, the segment may have no records at or after offset. Try the following
	// segments in that case.
	for ; i < len(list) && list[i].base < limit; i++ {
		below := i < len(list)-1 && list[i+1].base <= limit
		slice, err := l.readSegment(list[i], offset, limit, below, maxBytes, atLeastOne)
		if err != nil || slice.n > 0 || slice.full {
			if i+1 < len(list) {
				slice.bound = min(slice.bound, list[i+1].base)
			}
			slice.old = below
			return slice, err
		}
	}
	return Slice{}, nil
}

// readSegment reads from one segment. The below argument is true if all offsets of the segment are
// less than limit.
func (l *Log) readSegment(s *segment, offset, limit int64, below bool, maxBytes int, atLeastOne bool) (Slice, error) {
	seen := l.revision()
	s.mu.Lock()
	err := s.load()
	// If damage prevents building the indexes, scan from the start of the segment.
	if err != nil && !record.IsBadBatch(err) {
		s.mu.Unlock()
		return Slice{}, err
	}
	// An append updates the segment's size before it updates the log end offset. So size may cover
	// records beyond limit, even if limit is the log end offset.
	size := s.size.Load()
	lo, hi, first := int64(0), size, s.base
	if len(s.trust.damaged) > 0 {
		var bad *Damage
		lo, hi, first, bad = s.trust.window(s.base, offset, size)
		if bad != nil {
			s.mu.Unlock()
			return Slice{}, bad
		}
	}
	var from int64
	var entry logfile.OffsetEntry
	var indexed bool
	known, isKnown := s.recent.at(offset-s.base, hi)
	isKnown = isKnown && int64(known.position) >= lo
	if isKnown {
		from = int64(known.position)
	} else if s.loaded {
		entry, indexed = s.idx.Entry(offset - s.base)
		from = int64(entry.Position)
	}
	if from < lo {
		from, indexed = lo, false
	}
	f, err := s.acquireLocked()
	if err != nil {
		s.mu.Unlock()
		return Slice{}, err
	}
	cuts := f.cuts.Load()
	s.mu.Unlock()

	w := record.NewScanner(f, logfile.LookupChunk)
	r := rangeSearch{s: s, w: w, size: hi, offset: offset, limit: limit, below: below, maxBytes: int64(maxBytes), atLeastOne: atLeastOne}
	r.entry, r.indexed = entry, indexed
	r.lastHeader = from
	r.check = readCheck{l: l, s: s, f: f, headers: w, size: hi, from: from, next: -1}
	if from == lo {
		r.check.next = first
	}
	var slice Slice
	if isKnown {
		slice, err = r.findLast(from, int64(known.size), s.base+int64(known.first), s.base+int64(known.last)+1)
	} else {
		slice, err = r.find(from)
	}
	if err == nil {
		err = r.check.finish(max(r.reach, slice.position+int64(slice.n)))
	}
	r.check.close()
	w.Close()
	if record.IsBadBatch(err) {
		err = l.findDamage(s, f, seen, hi, lo, first)
	}
	if err != nil || slice.n == 0 {
		f.release()
		return Slice{full: slice.full}, err
	}
	slice.file, slice.cuts = f, cuts
	return slice, nil
}

// rangeSearch finds the byte range of a segment file that a read returns.
type rangeSearch struct {
	s             *segment
	w             *record.Scanner
	size          int64 // size is the position at which the readable batches end.
	offset, limit int64
	below         bool // all of the segment lies below limit
	maxBytes      int64
	atLeastOne    bool
	entry         logfile.OffsetEntry // entry is the index entry at which the search starts, if indexed is true.
	indexed       bool
	reach         int64 // the search has read up to this position
	lastHeader    int64 // lastHeader is the position of the most recently read header.
	check         readCheck
}

// find scans from position start for the batch that contains r.offset, and returns the slice that
// begins with that batch.
func (r *rangeSearch) find(start int64) (Slice, error) {
	var b record.Batch
	var bytes int64
	for ; ; start += bytes {
		if start >= r.size {
			return Slice{}, nil
		}
		var err error
		if b, bytes, err = r.header(start); err != nil {
			return Slice{}, err
		}
		if r.indexed {
			if b.LastOffset() != r.s.base+int64(r.entry.Offset) {
				return Slice{}, errBadIndex
			}
			r.indexed = false
		}
		if b.LastOffset() >= r.offset {
			break
		}
	}
	return r.findLast(start, bytes, b.BaseOffset(), b.NextOffset())
}

// findLast finds where a read ends, once its first batch is known, and returns the whole byte range
// as a Slice. The arguments are the first batch's position, size, base offset and next offset.
func (r *rangeSearch) findLast(start, bytes, base, next int64) (Slice, error) {
	if next > r.limit {
		return Slice{}, nil
	}
	slice := Slice{position: start, start: base, bound: r.limit, next: next}
	if bytes > r.maxBytes {
		if !r.atLeastOne {
			return Slice{full: true}, nil
		}
		slice.n, slice.bound = int(bytes), next
		return slice, nil
	}
	end, err := r.end(&slice, start+bytes)
	slice.n = int(end - start)
	if slice.next == 0 {
		slice.nearEnd = max(start, r.lastIndexedBefore(end))
	}
	if end < r.size {
		slice.bound = r.bound(end)
	}
	return slice, err
}

// bound returns an exclusive upper bound of the offsets that are stored before the file position.
func (r *rangeSearch) bound(position int64) int64 {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	if r.s.loaded {
		if offset, ok := r.s.idx.Ceiling(position); ok {
			return min(r.limit, r.s.base+int64(offset))
		}
	}
	return r.limit
}

// lastIndexedBefore returns the position of a batch that begins shortly before the given position,
// or 0 if the segment has no index.
func (r *rangeSearch) lastIndexedBefore(position int64) int64 {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	if !r.s.loaded {
		return 0
	}
	return r.s.idx.Floor(position - 1)
}

// end returns the file position at which a read should stop. It extends the slice's first batch,
// which ends at the given position, by whole batches, as long as the range fits into r.maxBytes and
// its offsets stay below r.limit. It sets slice.next, or clears it if it has not seen the last
// batch.
func (r *rangeSearch) end(slice *Slice, end int64) (int64, error) {
	stop := min(slice.position+r.maxBytes, r.size)
	if stop == r.size && r.below {
		slice.next = 0
		return r.size, nil
	}
	// Jump close to the end of the range, and scan from there. The position comes from the
	// segment's list of recently appended batches, or else from its offset index.
	r.s.mu.Lock()
	if last, ok := r.s.recent.before(stop, r.limit-r.s.base); ok && last.end() >= end {
		end = last.end()
		slice.next = r.s.base + int64(last.last) + 1
		if slice.next == r.limit { // the next batch is above the limit
			stop = end
		}
	} else if r.s.loaded {
		near := r.s.idx.Floor(stop)
		if !r.below {
			near = min(near, r.s.idx.Lookup(r.limit-r.s.base))
		}
		if near > end {
			end = near
			slice.next = 0
		}
	}
	r.s.mu.Unlock()
	for stop-end >= record.HeaderSize {
		b, bytes, err := r.header(end)
		if err != nil {
			return 0, err
		}
		if end+bytes > stop || b.NextOffset() > r.limit {
			break
		}
		end += bytes
		slice.next = b.NextOffset()
	}
	return end, nil
}

// header reads the header of the batch at a position. Positions must ascend.
func (r *rangeSearch) header(pos int64) (record.Batch, int64, error) {
	if err := r.readAheadTo(pos); err != nil {
		return nil, 0, err
	}
	b, bytes, err := r.w.Header(pos, r.size)
	r.reach = max(r.reach, pos+max(bytes, 1))
	if err != nil && (record.IsBadBatch(err) || errors.Is(err, io.ErrUnexpectedEOF)) {
		err = logio.Corruptf(r.s.path(logfile.LogSuffix), "%v", err)
	}
	return b, bytes, err
}

const (
	readAheadBytes = 128 << 10 // Linux's default read-ahead window
	// maxApproachBytes limits how far readAheadTo reads ahead to keep the file access sequential. A
	// longer distance is rare, and is skipped.
	maxApproachBytes = 8 << 20
)

// readAheadTo keeps reads of the file sequential when the search jumps ahead to pos. If the skipped
// batches still need to be verified, it verifies them now. Otherwise it reads one byte from each of
// the kernel's read-ahead windows on the way.
//
// In an uncached file, a jump beyond the read-ahead window costs an extra disk access. It also
// makes the kernel cache the data in single pages instead of large folios, which triples the CPU
// time.
func (r *rangeSearch) readAheadTo(pos int64) error {
	last := r.lastHeader
	r.lastHeader = pos
	if pos-last <= readAheadBytes {
		return nil
	}
	err := r.check.upTo(pos)
	if err != nil || r.check.reached == pos || pos-last > maxApproachBytes {
		return err
	}
	var one [1]byte
	for at := last + readAheadBytes; at < pos; at += readAheadBytes {
		if _, err := r.check.f.ReadAt(one[:], at); err != nil {
			break // The real read of these bytes will report the error.
		}
	}
	return nil
}

// BytesFrom estimates the bytes between two offsets without reading a file, over any number of
// segments. It is at least 1 if there are records.
func (l *Log) BytesFrom(offset, limit int64) int64 {
	limit = min(limit, l.end.Load())
	if offset >= limit {
		return 0
	}
	published := l.segments.Load()
	list := *published
	within := func(i int) int64 {
		next := l.end.Load()
		if i+1 < len(list) {
			next = list[i+1].base
		}
		return list[i].bytesBetween(offset, limit, next)
	}
	first, last := max(floor(list, offset), 0), floor(list, limit-1)
	var n int64
	if first <= last {
		n = within(first)
	}
	if first < last {
		n += l.sealedBytes(published, first+1, last) + within(last)
	}
	return max(n, 1)
}

// bytesBetween estimates the size of the segment's records in [offset, limit). next is the offset
// at which the segment ends.
func (s *segment) bytesBetween(offset, limit, next int64) int64 {
	size := s.size.Load()
	from, to := int64(0), size
	s.mu.Lock()
	defer s.mu.Unlock()
	position := func(offset int64) int64 {
		if exact, ok := s.recent.positionOf(offset - s.base); ok {
			return exact
		}
		if s.loaded {
			return s.idx.Lookup(offset - s.base)
		}
		return size * (offset - s.base) / max(next-s.base, 1)
	}
	if offset > s.base {
		from = position(offset)
	}
	if limit < next {
		to = position(limit)
	}
	return max(to-from, 0)
}
