package vfs

import (
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
)

// WatchdogFile is the file that a Watchdog writes. Its content means nothing.
const WatchdogFile = ".gregor_watchdog"

// A Watchdog counts ticks instead of measuring time, so that a pause of the whole process is not blamed on the disk.
const (
	ticksPerTimeout = 10
	ticksPerProbe   = 2
)

// Watchdog finds out whether the disk of a directory hangs. Five times in each timeout it writes and syncs one byte. The disk hangs when a
// single call of such a probe has not returned for the timeout, and until a later probe has ended in time. So neither a long queue of
// work nor the sync of a large file counts as a hang. An error is an answer too.
//
// The methods also work on nil, whose disk never hangs.
type Watchdog struct {
	fs      FS
	path    string
	timeout time.Duration

	answered atomic.Bool // a call has returned since the last tick
	hung     atomic.Bool

	mu    sync.Mutex
	hangs chan struct{} // closed while the disk hangs
}

// NewWatchdog returns a watchdog that does nothing until Run, or nil if timeout is 0.
func NewWatchdog(fsys FS, dir string, timeout time.Duration) *Watchdog {
	if timeout <= 0 {
		return nil
	}
	return &Watchdog{fs: fsys, path: filepath.Join(dir, WatchdogFile), timeout: timeout, hangs: make(chan struct{})}
}

// Hung reports whether the disk hangs.
func (w *Watchdog) Hung() bool { return w != nil && w.hung.Load() }

// Hangs returns a channel that is closed if the disk hangs, or as soon as it does.
func (w *Watchdog) Hangs() <-chan struct{} {
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.hangs
}

// Await runs work with the disk, and waits until the work has ended or the disk hangs. After false the work goes on whenever the disk
// lets it, so the caller must not touch what the work writes.
func (w *Watchdog) Await(work func()) (ended bool) {
	if w == nil {
		work()
		return true
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		work()
	}()
	select {
	case <-done:
		return true
	case <-w.Hangs():
		return false
	}
}

// AwaitAll is Await for work that may wait for any of several disks.
func AwaitAll(disks []*Watchdog, work func()) (ended bool) {
	if len(disks) == 0 {
		work()
		return true
	}
	var others bool
	return disks[0].Await(func() { others = AwaitAll(disks[1:], work) }) && others
}

// Try is Await for work that is not begun while the disk hangs.
func (w *Watchdog) Try(work func()) (ended bool) { return !w.Hung() && w.Await(work) }

// Run watches the disk until stop is closed, and the last probe has ended or hangs. It calls changed, which must not wait, after each
// change of Hung.
func (w *Watchdog) Run(stop <-chan struct{}, changed func()) {
	if w == nil {
		return
	}
	tick := time.NewTicker(w.timeout / ticksPerTimeout)
	defer tick.Stop()
	for {
		for range ticksPerProbe {
			select {
			case <-stop:
				return
			case <-tick.C:
			}
		}
		done := make(chan struct{})
		w.answered.Store(false)
		go w.probe(done)
		hung := !w.endsInTime(done, tick.C)
		if hung != w.Hung() {
			w.set(hung)
			changed()
		}
		select {
		case <-stop:
			return
		case <-done:
		}
	}
}

func (w *Watchdog) endsInTime(done <-chan struct{}, ticks <-chan time.Time) bool {
	for silent := 0; silent < ticksPerTimeout; silent++ {
		select {
		case <-done:
			return true
		case <-ticks:
		}
		if w.answered.Swap(false) {
			silent = 0
		}
	}
	return false
}

// probe needs both calls: a frozen file system blocks only the write, and a dead device at first only the sync.
func (w *Watchdog) probe(done chan<- struct{}) {
	defer close(done)
	f, err := w.fs.OpenWrite(w.path)
	if err != nil {
		return
	}
	defer f.Close()
	w.answered.Store(true)
	_, _ = f.WriteAt([]byte{'\n'}, 0)
	w.answered.Store(true)
	_ = f.Sync()
	w.answered.Store(true)
}

func (w *Watchdog) set(hung bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.hung.Store(hung)
	if hung {
		close(w.hangs)
	} else {
		w.hangs = make(chan struct{})
	}
}

// Probe returns when the disk of a file has answered a write and a sync, with or without an error. Unlike a Watchdog it creates nothing
// and changes no content. The first byte of the file must not change meanwhile.
func Probe(fsys FS, path string) {
	f, err := fsys.Reopen(path)
	if err == nil {
		defer f.Close()
		err = Rewrite(f, 0, 1)
	}
	if err != nil {
		_ = fsys.Remove(path + ".absent") // a frozen file system blocks this before it looks for the name
	}
}
