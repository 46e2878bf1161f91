package metalog

import (
	"bytes"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logio"
)

const (
	spaceRetry = 200 * time.Millisecond
	// maxUnsyncedBytes limits the unsynced data that a retryingFile keeps in memory. It exceeds the
	// amount that the log writes between two syncs.
	maxUnsyncedBytes = 32 << 20
	// unsyncedOverhead estimates the memory that a remembered write needs in addition to its data.
	unsyncedOverhead = 64
)

// RetryingDisk is a file system that lets a journal survive a full disk. It retries an operation
// that fails for lack of space until the operation succeeds.
//
// To Raft, a full disk then looks like a slow disk, which it must tolerate anyway: nothing is
// acknowledged before it is written, and no step is left half done. Meanwhile the engine reports a
// stall, as it does for a hung disk. Retries are safe because every write specifies its position.
// Only a failed sync needs more care; see retryingFile.
type RetryingDisk struct {
	vfs.FS
	logger  *slog.Logger
	started atomic.Bool
	ctx     context.Context
	stop    context.CancelFunc

	mu      sync.Mutex
	waiting int // waiting is the number of operations that wait for space.
	since   time.Time
	cause   error
}

// NewRetryingDisk wraps fsys. Between Start and Stop, the result retries operations that fail
// because the disk is full.
func NewRetryingDisk(fsys vfs.FS, logger *slog.Logger) *RetryingDisk {
	d := &RetryingDisk{FS: fsys, logger: logger}
	d.ctx, d.stop = context.WithCancel(context.Background())
	return d
}

// Start enables retries. Call it only after the log is open, because nothing could interrupt an
// Open that waits for space.
func (d *RetryingDisk) Start() { d.started.Store(true) }

// Stop makes waiting operations fail, so that the journal can be closed. The files are left as they
// would be after a crash.
func (d *RetryingDisk) Stop() { d.stop() }

// Full returns when the current wait for space began, and the error that started it. The error is
// nil if no operation is waiting.
func (d *RetryingDisk) Full() (since time.Time, cause error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.since, d.cause
}

// WithoutRetries returns the file system underneath a RetryingDisk. Use it for optional files, such
// as snapshots and copies, which should fail and be removed rather than keep the disk full.
func WithoutRetries(fsys vfs.FS) vfs.FS {
	if d, ok := fsys.(*RetryingDisk); ok {
		return d.FS
	}
	return fsys
}

func (d *RetryingDisk) do(op func() error) error { return d.retry(op(), op) }

// retry calls again() repeatedly for as long as the disk is full. err is the result of the first
// attempt.
func (d *RetryingDisk) retry(err error, again func() error) error {
	if !logio.IsDiskFull(err) || !d.started.Load() {
		return err
	}
	d.beginWait(err)
	for logio.IsDiskFull(err) && clock.Sleep(d.ctx, spaceRetry) {
		err = again()
	}
	d.endWait(err)
	return err
}

func (d *RetryingDisk) beginWait(cause error) {
	d.mu.Lock()
	d.waiting++
	first := d.waiting == 1
	if first {
		d.since, d.cause = time.Now(), cause
	}
	d.mu.Unlock()
	if first {
		d.logger.Warn("the disk of the metadata log is full; this node takes no changes of the metadata until there is space",
			"error", cause.Error(),
			"action", "make room on that disk; the node then continues by itself")
	}
}

func (d *RetryingDisk) endWait(result error) {
	d.mu.Lock()
	d.waiting--
	last := d.waiting == 0
	if last {
		d.since, d.cause = time.Time{}, nil
	}
	d.mu.Unlock()
	if last && result == nil {
		d.logger.Info("the disk of the metadata log has space again")
	}
}

func (d *RetryingDisk) open(name string, open func(string) (vfs.File, error)) (vfs.File, error) {
	f := &retryingFile{disk: d}
	err := d.do(func() (err error) {
		f.File, err = open(name)
		return err
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

// OpenWrite implements vfs.FS.
func (d *RetryingDisk) OpenWrite(name string) (vfs.File, error) { return d.open(name, d.FS.OpenWrite) }

// Reopen implements vfs.FS.
func (d *RetryingDisk) Reopen(name string) (vfs.File, error) { return d.open(name, d.FS.Reopen) }

// Create implements vfs.FS.
func (d *RetryingDisk) Create(name string) (vfs.File, error) { return d.open(name, d.FS.Create) }

// Remove implements vfs.FS. On a copy-on-write file system even a removal needs space.
func (d *RetryingDisk) Remove(name string) error {
	return d.do(func() error { return d.FS.Remove(name) })
}

// Rename implements vfs.FS.
func (d *RetryingDisk) Rename(oldName, newName string) error {
	return d.do(func() error { return d.FS.Rename(oldName, newName) })
}

// MkdirAll implements vfs.FS.
func (d *RetryingDisk) MkdirAll(name string) error {
	return d.do(func() error { return d.FS.MkdirAll(name) })
}

// SyncDir implements vfs.FS.
func (d *RetryingDisk) SyncDir(name string) error {
	return d.do(func() error { return d.FS.SyncDir(name) })
}

// retryingFile is a file of a RetryingDisk. Only one goroutine at a time may write to it.
//
// Some file systems, such as NFS, report a full disk only at a sync. Linux may then drop the dirty
// pages, and a second sync would succeed without writing them. So the file remembers all changes
// since the last successful sync, and replays them before it retries a sync. If the changes exceed
// maxUnsyncedBytes, the sync is not retried.
type retryingFile struct {
	vfs.File
	disk          *RetryingDisk
	unsynced      []func() error // one function per change since the last sync, to redo it if a sync fails
	unsyncedBytes int
}

func (f *retryingFile) change(sizeBytes int, op func() error) error {
	f.unsynced = append(f.unsynced, op)
	f.unsyncedBytes += sizeBytes + unsyncedOverhead
	if f.unsyncedBytes > maxUnsyncedBytes {
		f.unsynced = nil
	}
	return f.disk.do(op)
}

func (f *retryingFile) WriteAt(b []byte, position int64) (int, error) {
	kept := bytes.Clone(b)
	err := f.change(len(kept), func() error {
		_, err := f.File.WriteAt(kept, position)
		return err
	})
	if err != nil {
		return 0, err
	}
	return len(b), nil
}

func (f *retryingFile) Truncate(size int64) error {
	return f.change(0, func() error { return f.File.Truncate(size) })
}

func (f *retryingFile) Sync() error {
	err := f.File.Sync()
	if f.unsyncedBytes <= maxUnsyncedBytes {
		err = f.disk.retry(err, f.rewrite)
	}
	if err == nil {
		f.unsynced, f.unsyncedBytes = nil, 0
	}
	return err
}

func (f *retryingFile) rewrite() error {
	for _, op := range f.unsynced {
		if err := op(); err != nil {
			return err
		}
	}
	return f.File.Sync()
}
