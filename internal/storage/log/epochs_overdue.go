package log

import (
	"path/filepath"
	"sync"

	"gregor/internal/base/vfs"
)

// A full disk must not stop the deletion of segments, although the leader epochs cannot be stored then. But beside the empty list of
// segments, old epochs look like removed segments after a crash (recover_removed.go). So that list is withdrawn until they are stored.

// overdueEpochs is that state of a log directory.
type overdueEpochs struct {
	mu        sync.Mutex
	logs      int  // whose epochs are overdue; a log that is deleted meanwhile counts until the next start
	withdrawn bool // the directory had the empty list
}

// trySaveEpochs stores the leader epochs. After a retriable error it returns nil, and leaves them to saveOverdueEpochs.
func (l *Log) trySaveEpochs() error {
	c := l.epochs
	c.writing.Lock()
	defer c.writing.Unlock()
	err := c.write(c.entries())
	overdue := err != nil
	if overdue && retriable(err) == nil {
		return err
	}
	switch {
	case c.overdue.Swap(overdue) == overdue, l.o.epochsOverdue == nil:
	case overdue:
		l.o.epochsOverdue(1)
	default:
		l.o.epochsOverdue(-1)
	}
	return nil
}

// saveOverdueEpochs ends each check of the retention. structure is held.
func (l *Log) saveOverdueEpochs() error {
	if !l.epochs.overdue.Load() || l.gone() != nil {
		return nil
	}
	return l.writeFailed(l.trySaveEpochs())
}

// countOverdueEpochs changes the number of logs with overdue epochs, and removes or restores the empty list.
func (d *Dirs) countOverdueEpochs(dir *logDir, change int) {
	o := &dir.overdueEpochs
	o.mu.Lock()
	defer o.mu.Unlock()
	o.logs += change
	path := filepath.Join(dir.path, segmentListFile)
	switch {
	case o.logs > 0 && !o.withdrawn:
		o.withdrawn = d.fs.Remove(path) == nil
		_ = d.fs.SyncDir(dir.path) // after an error a start may report a false hole, which deletes nothing
	case o.logs == 0 && o.withdrawn:
		o.withdrawn = false
		_ = vfs.WriteFile(d.fs, path, nil, vfs.Unsynced) // after an error the next start only knows less
	}
}
