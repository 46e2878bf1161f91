package vfs

import (
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
)

// WatchdogFile is the file that a Watchdog writes. Its content means nothing.
const WatchdogFile = ".gregor_watchdog"

// A Watchdog counts ticks instead of measuring time, so that a pause of the whole process is not
// blamed on the disk.
const (
	ticksPerTimeout = 10
	ticksPerProbe   = 2
)

// Watchdog detects that the disk of a directory hangs. It probes the disk five times per timeout,
// by writing and syncing one byte.
//
// The disk counts as hung once a single system call of a probe takes longer than the timeout. It
// counts as healthy again when a later probe finishes in time. A long queue of other work, the slow
// sync of a large file and an I/O error do not count as hangs.
//
// A nil Watchdog is valid, and never reports a hang.
type Watchdog struct {
	fs      FS
	path    string
	timeout time.Duration

	// answered is set if a system call of the probe has returned since the last tick.
	answered atomic.Bool
	hung     atomic.Bool

	mu sync.Mutex
	// This channel is closed when a hang is detected.
	hangs chan struct{}
}

// NewWatchdog returns a watchdog for the disk of dir, or nil if timeout is not positive. Call
// [Watchdog.Run] to start it.
func NewWatchdog(fsys FS, dir string, timeout time.Duration) *Watchdog {
	if timeout <= 0 {
		return nil
	}
	return &Watchdog{fs: fsys, path: filepath.Join(dir, WatchdogFile), timeout: timeout, hangs: make(chan struct{})}
}

// Hung reports whether the disk hangs.
func (w *Watchdog) Hung() bool { return w != nil && w.hung.Load() }

// Hangs returns a channel that is closed when the disk starts to hang. If the disk is hanging now,
// the channel is already closed.
func (w *Watchdog) Hangs() <-chan struct{} {
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.hangs
}

// Await runs work, which accesses the disk, and waits until it finishes or the disk hangs. If Await
// returns false, work continues in the background, so the caller must not access any variable that
// work writes.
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

// AwaitAll is like Await, but stops waiting as soon as any of the disks hangs.
func AwaitAll(disks []*Watchdog, work func()) (ended bool) {
	if len(disks) == 0 {
		work()
		return true
	}
	var others bool
	return disks[0].Await(func() { others = AwaitAll(disks[1:], work) }) && others
}

// Try is like Await, but does not start work if the disk already hangs.
func (w *Watchdog) Try(work func()) (ended bool) { return !w.Hung() && w.Await(work) }

// Run probes the disk until the stop channel is closed. Before it returns, it waits for the current
// probe to finish, unless that probe hangs.
//
// It invokes the callback whenever the disk starts or stops hanging. The callback must not block.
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

// probe writes and syncs one byte, and then closes done. Both calls are needed: a frozen file
// system blocks only the write, and a dead device at first blocks only the sync.
func (w *Watchdog) probe(done chan<- struct{}) {
	defer close(done)
	f, err := w.fs.OpenWrite(w.path)
	if err != nil {
		return
	}
	defer func() { _ = f.Close() }()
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

// Probe tests whether a disk responds. It overwrites the first byte of an existing file with the
// same value, and syncs it. It blocks while the disk hangs, and ignores errors. Nobody may change
// that byte during the call.
func Probe(fsys FS, path string) {
	f, err := fsys.Reopen(path)
	if err == nil {
		defer func() { _ = f.Close() }()
		err = Rewrite(f, 0, 1)
	}
	if err != nil {
		// The write failed, so test the disk in another way: remove a file that does not exist.
		// That changes nothing, but a frozen file system still blocks the call.
		_ = fsys.Remove(path + ".absent")
	}
}
