package log

import (
	"errors"
	"fmt"
	"math"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/cleaner"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// throttleChunk is how many bytes the cleaner reads before it checks the rate limit and whether to
// stop.
const throttleChunk = 64 << 10

// walk calls do with each batch of a sealed segment that ends at or after the offset from. It
// verifies the checksums, and stops at the first error.
func (c *cleaning) walk(s *segment, from int64, do func(record.Batch) error) error {
	return c.o.Threads.Do(c.ctx, func() error { return c.walkNow(s, from, do) })
}

func (c *cleaning) walkNow(s *segment, from int64, do func(record.Batch) error) error {
	f, position, err := s.acquireAt(from)
	if err != nil {
		return err
	}
	defer f.release()
	w := record.NewScanner(f, logfile.ScanChunk)
	defer w.Close()
	unpaid := 0
	for limit := s.size.Load(); position < limit; {
		b, err := w.Batch(position, limit)
		if err == nil {
			err = b.CheckCRC()
		}
		if err != nil {
			return corruptBatch(s, err)
		}
		unpaid += len(b)
		if unpaid >= throttleChunk {
			if err := c.waitForThrottle(unpaid); err != nil {
				return err
			}
			unpaid = 0
		}
		position += int64(len(b))
		if b.LastOffset() < from {
			continue
		}
		if err := do(b); err != nil {
			return corruptBatch(s, err)
		}
	}
	return c.waitForThrottle(unpaid)
}

// waitForThrottle waits until n more bytes are within the rate limit, or until the context ends.
func (c *cleaning) waitForThrottle(n int) error { return c.o.Throttle.Wait(c.ctx, n) }

// group compacts several adjacent segments into one new segment, which replaces them. If retention
// deletes one of them meanwhile, nothing is replaced.
func (c *cleaning) group(group []*segment, f *cleaner.Filter) error {
	if c.stopped() {
		return ErrCleanStopped
	}
	w, err := c.create(group[0].base)
	if err != nil {
		return err
	}
	done := false
	defer func() {
		if !done {
			w.abandon()
		}
	}()
	before := int64(0)
	for _, s := range group {
		before += s.size.Load()
		if err := c.copy(s, f, w); errors.Is(err, errNotOfLog) {
			return nil
		} else if err != nil {
			return err
		}
	}
	if err := w.finish(f.Transactions.Kept()); err != nil {
		return err
	}
	done, err = c.l.cleanSwap(group, w.s, c.truncations)
	if err != nil || !done {
		return err
	}
	c.done.BytesBefore += before
	c.done.BytesAfter += w.s.written
	return nil
}

// copy passes the batches of segment s through the filter, and writes what remains to w.
func (c *cleaning) copy(s *segment, f *cleaner.Filter, w *cleanWriter) error {
	list := *c.l.segments.Load()
	at := floor(list, s.base)
	if at < 0 || list[at] != s || at+1 >= len(list) {
		return errNotOfLog
	}
	aborted, err := c.l.abortedIn(list[at:], s.base, list[at+1].base, true)
	if err != nil {
		return err
	}
	f.Transactions.Add(abortedForCleaner(aborted))
	f.Producers = c.l.activeProducers()
	defer f.Release() // Many compactions may wait for their next turn, or for their syncs.
	return c.walk(s, s.base, func(b record.Batch) error {
		w.source = append(w.source[:0], b[:record.HeaderSize]...)
		rest, err := f.Batch(b)
		if err != nil || rest == nil {
			return err
		}
		return w.add(rest)
	})
}

// errNotOfLog means that retention deleted a segment before the cleaner could compact it.
var errNotOfLog = errors.New("segment was deleted during its compaction")

// activeProducers returns all producers that the log has state for. Compaction must keep the last
// batch of each.
func (l *Log) activeProducers() map[int64]cleaner.Producer {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := make(map[int64]cleaner.Producer, l.producers.Len())
	for p := range l.producers.All {
		m[p.ProducerID] = cleaner.Producer{Epoch: p.Epoch, LastOffset: p.LastOffset}
	}
	return m
}

// cleanWriter writes a segment that will replace others. Its files have the suffix .cleaned.
type cleanWriter struct {
	c   *cleaning
	s   *segment
	f   vfs.File
	buf []byte
	at  int64 // at is the file position at which buf will be written.

	source record.Batch // header of the last batch that was read
	next   int64        // the offset after the last batch that was written
}

func (c *cleaning) create(base int64) (*cleanWriter, error) {
	s := newSegment(c.l.fs, c.l.o.Files, c.l.dir, base, c.cfg)
	s.swapping.Store(swapCleaned)
	f, err := c.l.fs.Create(s.path(logfile.LogSuffix))
	if err != nil {
		return nil, err
	}
	s.loaded, s.txn.loaded, s.txn.verified, s.used = true, true, true, true
	s.createdMs = c.now.UnixMilli()
	return &cleanWriter{c: c, s: s, f: f}, nil
}

func (w *cleanWriter) add(b record.Batch) error {
	position := w.at + int64(len(w.buf))
	if position+int64(len(b)) > math.MaxInt32 {
		return fmt.Errorf("%w: after compaction, segment %d of %s would have more than %d bytes",
			ErrBroken, w.s.base, w.c.l.dir, math.MaxInt32)
	}
	if position == 0 {
		w.s.firstTs = b.MaxTimestamp()
	}
	w.s.indexBatch(b, len(b), position, w.s.interval)
	w.buf = append(w.buf, b...)
	w.next = b.NextOffset()
	if len(w.buf) < w.c.o.Chunk {
		return nil
	}
	return w.flush()
}

func (w *cleanWriter) flush() error {
	if len(w.buf) == 0 {
		return nil
	}
	if _, err := w.f.WriteAt(w.buf, w.at); err != nil {
		return err
	}
	n := len(w.buf)
	w.at += int64(n)
	w.buf = w.buf[:0]
	return w.c.waitForThrottle(n)
}

// finish syncs the segment and its indexes under their .cleaned names.
//
// The new segment always ends at the same offset as the segments that it replaces, if necessary
// with an empty batch. After a crash, recovery uses that offset to find the old segments to delete.
func (w *cleanWriter) finish(aborted []cleaner.Aborted) error {
	if len(w.source) > 0 && w.next < w.source.NextOffset() {
		if err := w.add(w.source.Placeholder()); err != nil {
			return err
		}
	}
	if err := w.flush(); err != nil {
		return err
	}
	if err := w.f.Sync(); err != nil {
		return err
	}
	s := w.s
	s.written = w.at
	s.size.Store(w.at)
	s.flushed = true
	s.tidx.Add(s.MaxTs.TimestampMs, s.MaxTs.Offset)
	if err := s.writeIndexes(true); err != nil {
		return err
	}
	var list []byte
	for _, a := range aborted {
		t := logfile.AbortedTxn(a)
		s.txn.list = append(s.txn.list, t)
		list = t.AppendTo(list)
	}
	if len(list) > 0 {
		if err := vfs.WriteFile(s.fs, s.path(logfile.TxnIndexSuffix), list, vfs.Synced); err != nil {
			return err
		}
	}
	if err := w.f.Close(); err != nil {
		return err
	}
	w.f = nil
	return s.fs.SyncDir(s.dir)
}

// abandon removes the files that w has written. It removes any .swap files first, because recovery
// would install them if it found no .cleaned file beside them.
func (w *cleanWriter) abandon() {
	if w.f != nil {
		_ = w.f.Close()
	}
	s := w.s
	remove := func(state int32) (err error) {
		s.swapping.Store(state)
		for _, suffix := range [...]string{logfile.IndexSuffix, logfile.TimeIndexSuffix, logfile.TxnIndexSuffix, logfile.LogSuffix} {
			err = errors.Join(err, logio.RemoveFile(s.fs, s.path(suffix)))
		}
		return err
	}
	var err error
	if s.swapping.Load() == swapAll {
		if err = remove(swapAll); err == nil {
			err = s.fs.SyncDir(s.dir)
		}
	}
	if err == nil {
		err = remove(swapCleaned)
	}
	if err != nil {
		w.c.l.slog.Warn("cannot remove the files of an unfinished compaction; the next start removes them", "dir", s.dir, "error", err)
	}
}
