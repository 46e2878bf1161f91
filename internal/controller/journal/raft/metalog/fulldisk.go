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
	// maxUnsyncedBytes limits what is kept of one file to repeat a sync. It is more than the log writes between two syncs.
	maxUnsyncedBytes = 32 << 20
	// unsyncedOverhead is what a kept write costs beside its bytes.
	unsyncedOverhead = 64
)

// RetryingDisk is the file system for Options.FS of a node that outlasts a full disk. An operation that finds no space is repeated
// until there is some.
//
// So to Raft a full disk is a slow one, which it must survive anyway: nothing is promised before it is written, and no step is left
// half done. The node steps back as for a disk that hangs, see stallWatch. Each operation can be repeated, because each write names
// its position. Only a sync needs more, see retryingFile.
type RetryingDisk struct {
	vfs.FS
	logger  *slog.Logger
	started atomic.Bool
	ctx     context.Context
	stop    context.CancelFunc

	mu      sync.Mutex
	waiting int // operations
	since   time.Time
	cause   error
}

// NewRetryingDisk returns a disk that repeats operations between Start and Stop.
func NewRetryingDisk(fsys vfs.FS, logger *slog.Logger) *RetryingDisk {
	d := &RetryingDisk{FS: fsys, logger: logger}
	d.ctx, d.stop = context.WithCancel(context.Background())
	return d
}

// Start must be called when the log is open. Nothing could interrupt a wait before that.
func (d *RetryingDisk) Start() { d.started.Store(true) }

// Stop lets the operations fail that wait, so that the journal can be closed. The files are then as after a crash.
func (d *RetryingDisk) Stop() { d.stop() }

// Full returns since when operations wait for space, and the error of the first. The error is nil if none waits.
func (d *RetryingDisk) Full() (since time.Time, cause error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.since, d.cause
}

// WithoutRetries returns the file system for files that the log can do without. Half of such a file must not keep the disk full.
func WithoutRetries(fsys vfs.FS) vfs.FS {
	if d, ok := fsys.(*RetryingDisk); ok {
		return d.FS
	}
	return fsys
}

func (d *RetryingDisk) do(op func() error) error { return d.retry(op(), op) }

// retry calls again for as long as the error says that the disk is full.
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
		d.logger.Warn("the disk of the metadata log is full; this node takes no changes of the metadata until there is space", "error", cause.Error(),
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

// Remove implements vfs.FS. A file system that copies on write needs space for it.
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

// retryingFile is a file of a RetryingDisk, which one goroutine at a time may write.
//
// Some file systems, such as NFS, notice only at a sync that they are full. Linux may then drop the written pages, and the next sync
// succeeds without them. So the file keeps what was written since the last sync, and writes that again before it repeats one. If it
// could not keep everything, the sync fails.
type retryingFile struct {
	vfs.File
	disk          *RetryingDisk
	unsynced      []func() error // repeat the changes since the last sync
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
