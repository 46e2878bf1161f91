package log

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// flusher implements group commit for one log. One goroutine syncs at a time. Other callers wait,
// and the next sync serves all of them.
//
// A flush has three phases:
//  1. Log.flushRound collects what must be synced, holding Log.mu.
//  2. flushRound.sync does the I/O without the lock, so that appends continue.
//  3. flushRound.publish advances the point and synced fields, holding Log.mu again.
//
// At all times, point <= synced <= the log end offset.
type flusher struct {
	// point is the recovery point. The records below it are durable, together with their leader
	// epochs and the indexes of the segments that end at or below it.
	point atomic.Int64
	// synced is the offset below which the records are durable. It is ahead of the recovery point
	// while the leader epochs cannot be saved, as on a full disk.
	synced       atomic.Int64
	lastMs       atomic.Int64 // when the last flush ended
	dirty        atomic.Bool  // files were created or removed since the last sync of the directory
	neverFlushed atomic.Bool  // neverFlushed is true while the log's own directory may not be durable.
	// syncID makes the topic id of a new log durable. It comes from Options.NoteID, and is set to
	// nil once it has succeeded. Log.mu guards it.
	syncID  func() error
	mu      sync.Mutex
	cond    sync.Cond
	running bool
	err     error // why the log can no longer be flushed

	removal atomic.Pointer[chan struct{}] // removal is set while retention deletes unsynced segments.

	onFlushed atomic.Pointer[func()] // onFlushed is the callback of OnFlushed, or nil.
	// pending is the offset up to which the log must be flushed in the background, for appends that
	// did not wait ([AppendInfo.Pending]) or for FlushInBackground. mu guards it.
	pending  int64
	flushing bool // flushing is true while flushPending runs.
	gathering
}

func (f *flusher) init() {
	f.cond.L = &f.mu
	f.enough = make(chan struct{}, 1)
}

// reset declares that the log is durable exactly up to offset.
func (f *flusher) reset(offset int64) {
	f.point.Store(offset)
	f.synced.Store(offset)
}

// fail makes all waiting flushes return an error.
func (f *flusher) fail(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.err == nil {
		f.err = err
	}
	f.cond.Broadcast()
}

// stop makes all waiting flushes return an error, and waits for the running one.
func (f *flusher) stop(err error) {
	f.fail(err)
	f.mu.Lock()
	defer f.mu.Unlock()
	for f.running {
		f.cond.Wait()
	}
}

// takeTurn waits for the running flush, and keeps others from running until endTurn. It returns
// false, without waiting any longer, if the log can no longer be flushed.
func (f *flusher) takeTurn() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for f.running && f.err == nil {
		f.cond.Wait()
	}
	if f.err != nil {
		return false
	}
	f.running = true
	return true
}

func (f *flusher) endTurn() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.running = false
	f.cond.Broadcast()
}

// lower moves the recovery point back after a truncation. Log.mu is held, so no flush can advance
// the recovery point at the same time.
func (f *flusher) lower(end int64) {
	f.point.Store(min(f.point.Load(), end))
	f.synced.Store(min(f.synced.Load(), end))
}

// truncated lowers f.pending to the new log end offset after a truncation, so that nobody waits for
// the flush of removed records.
func (f *flusher) truncated(end int64) {
	f.mu.Lock()
	f.pending = min(f.pending, end)
	f.mu.Unlock()
}

// Flush returns when all records below upTo are durable. Concurrent calls share one fsync.
//
// A failed fsync takes the log offline (ErrDirOffline), because the content of the disk is then
// unknown. After a temporary error such as ErrTooManyFiles, nothing is lost, and the next flush may
// succeed.
func (l *Log) Flush(upTo int64) error {
	f := &l.flush
	f.mu.Lock()
	for {
		if f.err != nil {
			defer f.mu.Unlock()
			return f.err
		}
		if f.synced.Load() >= upTo {
			f.mu.Unlock()
			return nil
		}
		if !f.running {
			break
		}
		// Wait for the running flush, and then check again. That flush may have begun too early to
		// cover the caller's records.
		f.cond.Wait()
	}
	f.running = true
	f.mu.Unlock()

	err := l.flushTo(upTo, false)
	for err == errFlushAgain {
		err = l.flushTo(upTo, false)
	}
	f.endTurn()
	return err
}

// OnFlushed registers a callback, so that appends need not wait for the flush that flush.messages
// asks for. Such an append then returns at once with AppendInfo.Pending set. When pending appends
// have been flushed and their records are visible, a background goroutine calls f. One caller can
// thus have many appends in flight that share a flush.
func (l *Log) OnFlushed(f func()) { l.flush.onFlushed.Store(&f) }

// flushSoon starts a background flush up to upTo, unless one is running. Appends that arrive during
// a flush share the next flush.
func (l *Log) flushSoon(upTo int64) error {
	f := &l.flush
	f.mu.Lock()
	defer f.mu.Unlock()
	l.addPending(upTo)
	return f.err
}

// FlushInBackground makes the records below upTo durable, and then calls the function of OnFlushed,
// which must be set. It does not block, and does nothing if that flush is already running.
func (l *Log) FlushInBackground(upTo int64) {
	f := &l.flush
	f.mu.Lock()
	defer f.mu.Unlock()
	// A flush could never reach an offset beyond the end. A truncation lowers the end first, and
	// then f.pending under f.mu, so it is safe to run at any time.
	upTo = min(upTo, l.EndOffset())
	// A truncation that could not begin has lowered f.synced, and has left f.pending as it was.
	if upTo > f.pending || !f.flushing {
		l.addPending(upTo)
	}
}

// addPending adds the records below upTo to the background flush. flusher.mu is held.
func (l *Log) addPending(upTo int64) {
	f := &l.flush
	f.pending = max(f.pending, upTo)
	f.arrive()
	if !f.flushing && f.err == nil {
		f.flushing = true
		go l.flushPending()
	}
}

func (l *Log) flushPending() {
	f := &l.flush
	for {
		f.mu.Lock()
		// Appends that another caller has flushed meanwhile still need their callback.
		if f.err != nil || f.synced.Load() >= f.pending && f.arrived == 0 {
			f.flushing = false
			f.cond.Broadcast()
			f.mu.Unlock()
			return
		}
		f.mu.Unlock()

		f.gather()
		err := l.o.FlushThreads.Do(context.Background(), l.flushArrived)
		if err == nil {
			(*f.onFlushed.Load())()
		} else if logio.Retriable(err) {
			// The flush still fails after several retries, and clients are waiting for it. Take the
			// log offline, so that another replica can lead.
			l.Fail(err)
		}
	}
}

// flushArrived flushes all appends that are pending now.
func (l *Log) flushArrived() error {
	f := &l.flush
	f.mu.Lock()
	upTo := f.pending
	f.served, f.arrived = f.arrived, 0
	f.mu.Unlock()
	began := time.Now()
	err := l.flushAcknowledged(upTo)
	f.ended = time.Now()
	f.took = min(f.ended.Sub(began), gatherLimit)
	return err
}

// flushAcknowledged is like Flush, but retries temporary errors for a few seconds, because a client
// is waiting for the records.
func (l *Log) flushAcknowledged(upTo int64) error {
	return logio.RetryBriefly(func() error { return l.Flush(upTo) })
}

// FlushPending waits until all appends that returned with [AppendInfo.Pending] are visible, or
// until the log fails. The caller must prevent new appends meanwhile. FlushPending waits neither
// for the OnFlushed callback nor for FlushInBackground, whose records are visible already.
func (l *Log) FlushPending() {
	f := &l.flush
	f.mu.Lock()
	defer f.mu.Unlock()
	// flushPending ends only when all pending appends are durable. A truncation may lower the
	// end offset afterwards and then fail, and nothing would raise that offset again.
	for f.err == nil && f.flushing && l.EndOffset() < f.pending {
		f.cond.Wait()
	}
}

// awaitIdle waits until the goroutine of flushSoon has ended.
func (f *flusher) awaitIdle() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for f.flushing {
		f.cond.Wait()
	}
}

// errFlushAgain means that the log was truncated or rolled during a flush, which must therefore be
// repeated. See flushRound.publish.
var errFlushAgain = errors.New("changed during a flush")

// IsFlushDue reports whether the log has unflushed records, and flush.ms has elapsed since the last
// flush.
func (l Maintenance) IsFlushDue(now time.Time) bool {
	ms := l.config.Load().FlushMs
	if ms == math.MaxInt64 || l.EndOffset() <= l.RecoveryPoint() {
		return false
	}
	// A negative age means that the clock was set back. Flush in that case too.
	ageMs := now.UnixMilli() - l.flush.lastMs.Load()
	return ageMs < 0 || ageMs >= ms
}

// FlushRecovered flushes the records found by log recovery, if flush.messages requires it. Call it
// as soon as the log has its topic's configuration.
//
// A killed process may leave records that are only in the page cache. Without this flush they could
// be committed, and then be lost in a power failure.
func (l *Log) FlushRecovered() error {
	if end := l.EndOffset(); l.reachesFlushMessages(end, l.config.Load()) {
		return l.Flush(end)
	}
	return nil
}

// flushTo syncs the segments with records below upTo, advances the recovery point, and makes the
// records visible. If closing is true, it also syncs the indexes of the active segment.
func (l *Log) flushTo(upTo int64, closing bool) error {
	r := l.flushRound(upTo, closing)
	saved, err := r.sync(l)
	if err != nil {
		return l.syncFailed(err)
	}
	return r.publish(l, saved)
}

// syncNames syncs the log's directory. For a log that was never flushed, it also syncs
// partition.metadata and the parent directory.
func (l *Log) syncNames() (err error) {
	// Clear the flag before the sync. A file that is created during the sync sets it again, whereas
	// clearing it afterwards would lose that update.
	l.flush.dirty.Store(false)
	neverFlushed := l.flush.neverFlushed.Swap(false)
	defer func() {
		// Restore the flags, so that the next flush retries.
		if err != nil {
			l.flush.dirty.Store(true)
			l.flush.neverFlushed.Store(neverFlushed)
		}
	}()
	if neverFlushed {
		if err := logio.SyncFileIfThere(l.fs, filepath.Join(l.dir, logfile.PartitionMetadataFile)); err != nil {
			return err
		}
	}
	if err := l.fs.SyncDir(l.dir); err != nil || !neverFlushed {
		return err
	}
	return l.fs.SyncDir(filepath.Dir(l.dir))
}

// syncID makes the topic id of a log that was never flushed survive a power failure. mu is held.
func (l *Log) syncID() error {
	if l.flush.syncID == nil || !l.flush.neverFlushed.Load() {
		return nil
	}
	err := l.flush.syncID()
	if err == nil {
		l.flush.syncID = nil
	}
	return err
}

// syncFailed handles an error of a flush. A failed fsync takes the log offline: the kernel may have
// dropped the unwritten pages, and a second fsync would succeed without them. If the fsync could
// not even start, for example without a free descriptor, the log stays in use.
func (l *Log) syncFailed(err error) error {
	if logio.Retriable(err) {
		return l.writeFailed(err)
	}
	if !logio.MayConcernOneLog(err) {
		l.slog.Error("flush failed; the log directory goes offline", "dir", l.dir, "error", err)
	}
	l.Fail(fmt.Errorf("flushing %s: %w", filepath.Base(l.dir), err))
	return l.Err()
}
