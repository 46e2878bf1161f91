package nodes

import (
	"io/fs"
	"math/rand/v2"
	"strings"
	"sync"
	"syscall"
	"time"
)

// operations selects the file system calls that a disk fault affects. Each value includes the calls
// of the lower values.
type operations int

const (
	syncs    operations = iota // only fsyncs; the page cache serves all other calls
	changes                    // all calls that modify the disk, as on a frozen file system
	allCalls                   // as on a network disk whose server is gone
)

func (o operations) String() string { return [...]string{"syncs", "changes", "all calls"}[o] }

// diskFault is what is wrong with one directory of a machine. It outlasts the processes of that
// machine.
type diskFault struct {
	dir     string
	full    bool
	affects operations    // the calls that are slow or hang; unused for a full disk
	longest time.Duration // the maximum delay of a call; 0 means that calls hang
	ended   chan struct{}

	mu     sync.Mutex
	random *rand.Rand
}

func isBelow(name, dir string) bool {
	rest, ok := strings.CutPrefix(name, dir)
	return ok && (rest == "" || rest[0] == '/')
}

// faultAt returns the fault of the disk that contains a path, or nil.
func (m *machine) faultAt(name string) *diskFault {
	if f := m.diskFault.Load(); f != nil && isBelow(name, f.dir) {
		return f
	}
	return nil
}

// wait delays a call as the disk's fault requires. It returns early if the process ends.
func (d *processDisk) wait(class operations, name string) {
	f := d.process.machine.faultAt(name)
	if f == nil || f.full || class > f.affects {
		return
	}
	var answered <-chan time.Time
	if f.longest > 0 {
		f.mu.Lock()
		answered = time.After(time.Duration(f.random.Int64N(int64(f.longest))))
		f.mu.Unlock()
	}
	select {
	case <-answered:
	case <-f.ended:
	case <-d.process.killed.Done():
	}
}

func (d *processDisk) isFull(name string) bool {
	f := d.process.machine.faultAt(name)
	return f != nil && f.full
}

func noSpace(op, name string) error { return &fs.PathError{Op: op, Path: name, Err: syscall.ENOSPC} }

// impairDisk gives a disk a fault, until heal is called.
func (w *world) impairDisk(p place, f *diskFault) (heal func()) {
	switch {
	case f.full:
		w.logf("another program fills %v", p)
	case f.longest > 0:
		w.logf("%v take up to %v at %v", f.affects, f.longest, p)
	default:
		w.logf("%v hang at %v", f.affects, p)
	}
	f.dir = p.dir
	f.ended = make(chan struct{})
	f.random = rand.New(rand.NewPCG(w.random.Uint64(), 0))
	p.machine.diskFault.Store(f)
	if !w.hasWorkingDisks(p.machine) {
		w.interrupt(p.machine)
	}
	return func() {
		w.logf("%v works again", p)
		p.machine.diskFault.Store(nil)
		close(f.ended)
		// Count the node as just interrupted, because its replicas on that disk may still lag.
		w.interrupt(p.machine)
	}
}

// hasWorkingDisks reports whether a machine has the disks that its server cannot do without: that
// of the metadata log, and one for records.
func (w *world) hasWorkingDisks(m *machine) bool {
	f := m.diskFault.Load()
	return f == nil || len(m.logDirs()) > 1 && (w.onZooKeeper() || f.dir != m.metadataDir())
}
