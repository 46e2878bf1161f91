package logdirs

import (
	"cmp"
	"slices"
	"sync"

	"gregor/internal/base/vfs"
)

// A directory whose disk hangs is not offline. No system call has failed, so nothing is lost, and
// each call continues when the disk responds. The logs stay open. However, goroutines that also
// serve other disks must not wait for a hung disk.

// startWatchdogs watches each directory for a hung disk, until stop is called. The watchdogs must
// keep running after the other background tasks have stopped, because a disk may begin to hang
// during Close.
func (d *Dirs) startWatchdogs() (stop func()) {
	stopped := make(chan struct{})
	var running sync.WaitGroup
	for _, dir := range d.dirs {
		if dir.watchdog != nil {
			running.Go(func() { dir.watchdog.Run(stopped, func() { d.hangChanged(dir) }) })
		}
	}
	return sync.OnceFunc(func() {
		close(stopped)
		running.Wait()
	})
}

func (d *Dirs) newWatchdog(dir *logDir) *vfs.Watchdog {
	if dir.offline() != nil {
		return nil
	}
	return vfs.NewWatchdog(cmp.Or(d.o.WatchdogFS, d.fs), dir.path, d.o.HangTimeout)
}

func (d *Dirs) hangChanged(dir *logDir) {
	hung := dir.watchdog.Hung()
	if hung {
		d.slog.Error("the disk of a log directory does not answer; its replicas are out of service until it does; check the disk",
			"dir", dir.path, "timeout", d.o.HangTimeout)
	} else {
		d.slog.Info("the disk of a log directory answers again", "dir", dir.path)
	}
	if d.o.HangChanged != nil {
		d.background.run(func() { d.o.HangChanged(hung) })
	}
}

// Hung lists the ids of the directories whose disks hang. It does no I/O.
func (d *Dirs) Hung() [][16]byte {
	return d.idsWhere(func(dir *logDir) bool { return dir.watchdog.Hung() })
}

func (d *Dirs) idsWhere(matches func(*logDir) bool) (ids [][16]byte) {
	for _, dir := range d.dirs {
		if matches(dir) {
			ids = append(ids, dir.id)
		}
	}
	return ids
}

// AnyWorks reports whether at least one directory is online and not hung. It does no I/O.
func (d *Dirs) AnyWorks() bool {
	return slices.ContainsFunc(d.dirs, func(dir *logDir) bool { return dir.offline() == nil && !dir.watchdog.Hung() })
}

// Watchdog returns the watchdog that detects a hung disk for the directory with the given id, or
// nil.
func (d *Dirs) Watchdog(id [16]byte) *vfs.Watchdog {
	for _, dir := range d.dirs {
		if dir.id == id {
			return dir.watchdog
		}
	}
	return nil
}

func (d *Dirs) watchdogs() (all []*vfs.Watchdog) {
	for _, dir := range d.dirs {
		all = append(all, dir.watchdog)
	}
	return all
}
