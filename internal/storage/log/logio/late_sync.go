package logio

import (
	"cmp"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/vfs"
)

// LateSync wraps the file system of one log directory. Between Begin and End it skips all fsyncs,
// and End then syncs the whole disk once. This speeds up closing and recovering logs: ten thousand
// logs would need fifty thousand fsyncs, which take about half a minute.
type LateSync struct {
	vfs.FS
	disk vfs.Disk
	late atomic.Bool

	mu     sync.Mutex
	failed error // failed keeps sync errors, because the kernel reports each error only once.
}

func (l *LateSync) syncDisk() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failed = errors.Join(l.failed, l.disk.Sync())
	return l.failed
}

// SyncsLater reports whether a sync of the whole disk will follow, so that single files need none.
func SyncsLater(fsys vfs.FS) bool {
	l, ok := fsys.(*LateSync)
	return ok && l.late.Load()
}

type lateSyncFile struct {
	vfs.File
	fs *LateSync
}

// NewLateSync wraps fsys in a LateSync for the disk of dir, and returns the wrapper both as a
// vfs.FS and as a *LateSync. If fsys cannot sync a whole disk, it returns fsys and nil.
func NewLateSync(fsys vfs.FS, dir string) (vfs.FS, *LateSync) {
	opener, ok := fsys.(interface {
		OpenDisk(name string) (vfs.Disk, error)
	})
	if !ok {
		return fsys, nil
	}
	// Open the disk now, because its Sync reports only the write errors that occur after it was
	// opened.
	disk, err := opener.OpenDisk(dir)
	if err != nil {
		return fsys, nil
	}
	l := &LateSync{FS: fsys, disk: disk}
	return l, l
}

// Begin syncs the disk, and then starts deferring fsyncs. It defers nothing if the disk has had an
// error or does not report errors reliably. l may be nil.
//
// Nothing may be appended to a log between Begin and End. A producer snapshot could then reach the
// disk before the new records, and recovery assumes that all records before a snapshot are durable.
func (l *LateSync) Begin() {
	if l != nil && l.syncDisk() == nil {
		l.late.Store(l.disk.Reliable())
	}
}

// WriteMeanwhile syncs the disk periodically, so that the final sync has less to write. The caller
// must call stop before End.
func (l *LateSync) WriteMeanwhile() (stop func()) {
	if l == nil || !l.late.Load() {
		return func() {}
	}
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		tick := time.NewTicker(200 * time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-done:
				return
			case <-tick.C:
				_ = l.syncDisk() // syncDisk keeps the error for End.
			}
		}
	})
	return func() {
		close(done)
		wg.Wait()
	}
}

// End stops deferring fsyncs, and syncs the whole disk. l may be nil.
func (l *LateSync) End() error {
	if l == nil || !l.late.Swap(false) {
		return nil
	}
	return l.syncDisk()
}

// Close calls End, and releases the disk. l may be nil.
func (l *LateSync) Close() error {
	if l == nil {
		return nil
	}
	return cmp.Or(l.End(), l.disk.Close())
}

func (l *LateSync) file(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return &lateSyncFile{f, l}, nil
}

// Open implements vfs.FS.
func (l *LateSync) Open(name string) (vfs.File, error) { return l.file(l.FS.Open(name)) }

func (l *LateSync) OpenWrite(name string) (vfs.File, error) { return l.file(l.FS.OpenWrite(name)) }

func (l *LateSync) Reopen(name string) (vfs.File, error) { return l.file(l.FS.Reopen(name)) }

func (l *LateSync) Create(name string) (vfs.File, error) { return l.file(l.FS.Create(name)) }

// ReadSmall implements vfs.SmallReader.
func (l *LateSync) ReadSmall(name string) ([]byte, error) { return vfs.ReadSmall(l.FS, name) }

// SyncPiece implements vfs.Piecewise.
func (l *LateSync) SyncPiece(name string, position int64) error {
	return vfs.InPieces(l.FS).SyncPiece(name, position)
}

// RemoveInPieces implements vfs.Piecewise.
func (l *LateSync) RemoveInPieces(name string) error { return vfs.InPieces(l.FS).RemoveInPieces(name) }

func (l *LateSync) SyncDir(name string) error {
	if l.late.Load() {
		return nil
	}
	return l.FS.SyncDir(name)
}

func (f *lateSyncFile) Sync() error {
	if f.fs.late.Load() {
		return nil
	}
	return f.File.Sync()
}

// TrySync syncs the whole disk, and reports whether that succeeded. It returns false without
// syncing if l is nil, or if such a sync might not report write errors.
func (l *LateSync) TrySync() bool { return l != nil && l.disk.Reliable() && l.syncDisk() == nil }
