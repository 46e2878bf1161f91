package log

import (
	"cmp"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/vfs"
)

// lateSync is the file system of one log directory. While the logs are closed, or synced after a recovery, it replaces their
// fsyncs with a single sync of the whole disk.
// Ten thousand logs with new records would need fifty thousand fsyncs, which take half a minute.
type lateSync struct {
	vfs.FS
	disk vfs.Disk
	late atomic.Bool

	mu     sync.Mutex
	failed error // the disk reports an error only once
}

func (l *lateSync) syncDisk() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failed = errors.Join(l.failed, l.disk.Sync())
	return l.failed
}

// syncsLater reports whether a sync of the whole disk will follow, so that single files need none.
func syncsLater(fsys vfs.FS) bool {
	l, ok := fsys.(*lateSync)
	return ok && l.late.Load()
}

type lateSyncFile struct {
	vfs.File
	fs *lateSync
}

// newLateSync returns the file system unchanged if it cannot sync a whole disk.
func newLateSync(fsys vfs.FS, dir string) (vfs.FS, *lateSync) {
	opener, ok := fsys.(interface {
		OpenDisk(name string) (vfs.Disk, error)
	})
	if !ok {
		return fsys, nil
	}
	// It is opened now, because it reports errors since the opening.
	disk, err := opener.OpenDisk(dir)
	if err != nil {
		return fsys, nil
	}
	l := &lateSync{FS: fsys, disk: disk}
	return l, l
}

// begin is called when nobody writes to the logs. It syncs the disk, as required before a log renames a
// snapshot or raises its recovery point. After that, fsyncs are delayed, unless the disk had an error or does not report errors
// reliably. It works on nil.
func (l *lateSync) begin() {
	if l != nil && l.syncDisk() == nil {
		l.late.Store(l.disk.Reliable())
	}
}

// writeMeanwhile syncs the disk while the logs are closed, so that the last sync has less to write. The caller calls stop
// before end.
func (l *lateSync) writeMeanwhile() (stop func()) {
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
				_ = l.syncDisk() // end reports an error
			}
		}
	})
	return func() {
		close(done)
		wg.Wait()
	}
}

// end does the delayed sync. It works on nil.
func (l *lateSync) end() error {
	if l == nil || !l.late.Swap(false) {
		return nil
	}
	return l.syncDisk()
}

// close is end for the last time.
func (l *lateSync) close() error {
	if l == nil {
		return nil
	}
	return cmp.Or(l.end(), l.disk.Close())
}

func (l *lateSync) file(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return &lateSyncFile{f, l}, nil
}

// Open implements vfs.FS, like the others.
func (l *lateSync) Open(name string) (vfs.File, error)      { return l.file(l.FS.Open(name)) }
func (l *lateSync) OpenWrite(name string) (vfs.File, error) { return l.file(l.FS.OpenWrite(name)) }
func (l *lateSync) Reopen(name string) (vfs.File, error)    { return l.file(l.FS.Reopen(name)) }
func (l *lateSync) Create(name string) (vfs.File, error)    { return l.file(l.FS.Create(name)) }

// ReadSmall implements vfs.SmallReader.
func (l *lateSync) ReadSmall(name string) ([]byte, error) { return vfs.ReadSmall(l.FS, name) }

// SyncPiece implements vfs.Piecewise.
func (l *lateSync) SyncPiece(name string, position int64) error {
	return vfs.InPieces(l.FS).SyncPiece(name, position)
}

// RemoveInPieces implements vfs.Piecewise.
func (l *lateSync) RemoveInPieces(name string) error { return vfs.InPieces(l.FS).RemoveInPieces(name) }

func (l *lateSync) SyncDir(name string) error {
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
