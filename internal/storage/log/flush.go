package log

import (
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

// flusher is the state of a log's group commit. One goroutine syncs; the others wait, and the next sync serves all of them.
type flusher struct {
	point        atomic.Int64 // the recovery point: records below it are on disk, and are not read after a crash
	synced       atomic.Int64 // records below it are on disk; above the recovery point while a full disk has no space for the epochs
	lastMs       atomic.Int64 // when the last flush ended
	dirty        atomic.Bool  // files were created or removed since the last sync of the directory
	neverFlushed atomic.Bool  // the log's directory itself may not be on disk
	// syncID is the result of Options.NoteID, or nil once it has succeeded. Log.mu guards it.
	syncID  func() error
	mu      sync.Mutex
	cond    sync.Cond
	running bool
	err     error // why the log can no longer be flushed

	removal atomic.Pointer[chan struct{}] // see flush_removal.go

	onFlushed atomic.Pointer[func()] // see OnFlushed
	pending   int64                  // log end after the appends that are Pending; guarded by mu
	flushing  bool                   // a goroutine flushes up to pending
	gathering
}

func (f *flusher) init() {
	f.cond.L = &f.mu
	f.enough = make(chan struct{}, 1)
}

// reset sets both offsets: the log is on disk up to there.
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

// lower lowers the recovery point after a truncation. The log's mutex is held, so no flush raises it at the same time.
func (f *flusher) lower(end int64) {
	f.point.Store(min(f.point.Load(), end))
	f.synced.Store(min(f.synced.Load(), end))
}

// truncated lowers pending: the appends are gone.
func (f *flusher) truncated(end int64) {
	f.mu.Lock()
	f.pending = min(f.pending, end)
	f.mu.Unlock()
}

// Flush returns when all records below an offset are on disk. Concurrent calls share one fsync. Errors: ErrDirOffline: after a
// failed fsync the log is offline, because nobody knows what is on disk. After a temporary error, such as ErrTooManyFiles,
// nothing is lost and the next flush may succeed.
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
		f.cond.Wait()
	}
	f.running = true
	f.mu.Unlock()

	err := l.flushTo(upTo, false)
	for err == errFlushAgain {
		err = l.flushTo(upTo, false)
	}

	f.mu.Lock()
	f.running = false
	f.cond.Broadcast()
	f.mu.Unlock()
	return err
}

// OnFlushed sets a function, after which appends of the leader with flush.messages=1 do not wait for the disk. A goroutine of
// the log calls f after each flush for them, when readers see their records. So one caller can have many appends in flight,
// which share a flush.
func (l *Log) OnFlushed(f func()) { l.flush.onFlushed.Store(&f) }

// flushSoon starts a flush up to an offset in a goroutine. Appends that come meanwhile share the next flush.
func (l *Log) flushSoon(upTo int64) error {
	f := &l.flush
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pending = max(f.pending, upTo)
	f.arrive()
	if !f.flushing && f.err == nil {
		f.flushing = true
		go l.flushPending()
	}
	return f.err
}

func (l *Log) flushPending() {
	f := &l.flush
	for {
		f.mu.Lock()
		if f.err != nil || f.synced.Load() >= f.pending {
			f.flushing = false
			f.cond.Broadcast()
			f.mu.Unlock()
			return
		}
		f.mu.Unlock()

		f.gather()
		f.mu.Lock()
		upTo := f.pending
		f.served, f.arrived = f.arrived, 0
		f.mu.Unlock()
		began := time.Now()
		err := l.flushAcknowledged(upTo)
		f.ended = time.Now()
		f.took = min(f.ended.Sub(began), gatherLimit)
		if err == nil {
			(*f.onFlushed.Load())()
		} else if logio.Retriable(err) {
			l.Fail(err) // clients wait, and another replica may lead
		}
	}
}

// flushAcknowledged is Flush for records that a client waits for: it repeats temporary errors for a while.
func (l *Log) flushAcknowledged(upTo int64) error {
	return logio.RetryBriefly(func() error { return l.Flush(upTo) })
}

// FlushPending waits until the leader's Pending appends are on disk, or can no longer get there. The caller prevents new ones
// meanwhile. It does not wait for the function of OnFlushed.
func (l *Log) FlushPending() {
	f := &l.flush
	f.mu.Lock()
	defer f.mu.Unlock()
	for f.err == nil && f.synced.Load() < f.pending {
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

// errFlushAgain: the log was truncated or rolled during the sync. The synced data may be gone, or the indexes of a segment that
// was active then are not synced, as the recovery point would claim.
var errFlushAgain = errors.New("changed during a flush")

// FlushIfDue flushes if the last flush is longer ago than flush.ms.
func (l Maintenance) FlushIfDue(now time.Time) error {
	ms := l.config.Load().FlushMs
	if ms == math.MaxInt64 || l.EndOffset() <= l.RecoveryPoint() {
		return nil
	}
	if ageMs := now.UnixMilli() - l.flush.lastMs.Load(); ageMs >= 0 && ageMs < ms { // below 0 the clock was set back
		return nil
	}
	return l.Flush(l.EndOffset())
}

// FlushRecovered syncs recovered records if the topic's configuration requires a flush before acknowledgements. Otherwise they
// would count as acknowledged, and a power failure could lose them. It is called when the topic's configuration is known.
func (l *Log) FlushRecovered() error {
	n := l.config.Load().FlushMessages
	if end := l.EndOffset(); n != math.MaxInt64 && end-l.RecoveryPoint() >= n {
		return l.Flush(end)
	}
	return nil
}

// flushTo syncs the segments with records below an offset, raises the recovery point, and makes the records visible. closing
// also syncs the indexes of the active segment.
func (l *Log) flushTo(upTo int64, closing bool) error {
	r := l.flushRound(upTo, closing)
	saved, err := r.sync(l)
	if err != nil {
		return l.syncFailed(err)
	}
	return r.publish(l, saved)
}

// syncNames syncs the names of the log's files, and for a new log the name of its directory.
func (l *Log) syncNames() (err error) {
	l.flush.dirty.Store(false)
	neverFlushed := l.flush.neverFlushed.Swap(false)
	defer func() {
		if err != nil { // the next flush must do it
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

// syncFailed takes the log offline after a failed fsync, see syncError. If the fsync could not start, for example without a
// free descriptor, the next flush does it.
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
