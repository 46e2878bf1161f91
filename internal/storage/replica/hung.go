package replica

import (
	"fmt"
	"math"
	"slices"
	"sync/atomic"

	"gregor/internal/base/vfs"
	"gregor/internal/metadata"
)

// A call that waits for a disk cannot be cancelled, and it holds the locks of its replica. So a replica on a hung disk keeps its log and
// its role. It refuses new work before that takes a lock, and the controller moves the leadership.

// errDiskHung is an ErrStorage that ends by itself.
var errDiskHung = fmt.Errorf("%w: its disk does not answer", ErrStorage)

// progress is how far the workers of a replica's disk have followed the metadata.
type progress struct {
	disk               atomic.Pointer[disk] // where its log is, or is about to be
	switchingTo        atomic.Pointer[disk] // nil except in the last step of a move, which needs two disks
	placedEarly        atomic.Bool          // see reportStuckSwitch
	leftBehind         atomic.Int32         // calls of OnDisk that have not returned
	begun              atomic.Bool          // it has had its first role, and requests find it
	stepQueued         atomic.Bool          // takeStep will run
	removed            atomic.Bool          // the metadata has removed it
	repairing, copying atomic.Bool          // see unlessHung
	// deposedBelow is a leader epoch in which this broker does not lead, although the role may still be that of an earlier one.
	deposedBelow atomic.Int32
}

// disk is a log directory.
type disk struct {
	id       metadata.UUID
	watchdog *vfs.Watchdog
}

func (m *Manager) diskWith(id metadata.UUID) *disk { return &disk{id, m.o.Dirs.Watchdog(id)} }

// dir returns the id of the replica's log directory, or zero.
func (p *Partition) dir() metadata.UUID {
	if d := p.disk.Load(); d != nil {
		return d.id
	}
	return metadata.UUID{}
}

func (p *Partition) watchdog() *vfs.Watchdog {
	if d := p.disk.Load(); d != nil {
		return d.watchdog
	}
	return nil
}

func (p *Partition) diskHangs() bool {
	target := p.switchingTo.Load()
	return p.watchdog().Hung() || p.leftBehind.Load() > 0 || target != nil && target.watchdog.Hung()
}

// unlessHung does a step for one replica, on behalf of a goroutine that serves all disks. It returns false if it has skipped the step, or
// has left it behind on a hung disk. busy keeps the replica's next step from beginning until that one has ended.
func unlessHung(busy *atomic.Bool, step func(), disks ...*vfs.Watchdog) (ended bool) {
	if slices.ContainsFunc(disks, (*vfs.Watchdog).Hung) || busy.Swap(true) {
		return false
	}
	return vfs.AwaitAll(disks, func() {
		defer busy.Store(false)
		step()
	})
}

// checkDisk returns an error if the replica's disk hangs, or is so far behind that another broker leads already. It takes no lock.
func (p *Partition) checkDisk() error {
	switch {
	case p.isDeposed(p.role.Load().leader):
		return p.errorf(ErrNotLeader)
	case p.diskHangs():
		return p.errorf(errDiskHung)
	}
	return nil
}

// isDeposed reports whether depose has ended a leadership. It is false for nil.
func (p *Partition) isDeposed(ld *leader) bool { return ld != nil && ld.epoch < p.deposedBelow.Load() }

// DiskHangs ends the long polls of the replicas on hung disks. The caller calls it when a disk has begun to hang.
func (m *Manager) DiskHangs() {
	m.All(func(p *Partition) {
		if p.diskHangs() {
			p.wakeAll()
		}
	})
}

// coverFor does for replicas whose workers are behind what needs no disk, and cannot wait.
func (m *Manager) coverFor(steps []*step) {
	for _, s := range steps {
		if s.to == nil {
			m.depose(s.p, math.MaxInt32)
			continue
		}
		if s.to.Leader != m.o.NodeID {
			m.depose(s.p, s.to.LeaderEpoch)
		}
		m.placeEarly(s.p, s.to)
	}
}

// depose ends a leadership from before an epoch, without waiting for its appends. These are not committed any more, and the next role
// still begins only after them.
func (m *Manager) depose(p *Partition, epoch int32) {
	p.deposedBelow.Store(epoch)
	if ld := p.role.Load().leader; p.isDeposed(ld) {
		ld.resign()
		p.announceEnd(m, ld)
		p.noteTiered()
		p.wakeAll()
	}
}

// placeEarly tells the controller the directory of a new replica before its log exists. Otherwise the replica would stay the leader
// if that disk hangs. Should the log end up elsewhere, the change of the metadata has place correct it.
func (m *Manager) placeEarly(p *Partition, mp *metadata.Partition) {
	isUnplaced := mp.Dir(m.o.NodeID) == metadata.DirUnassigned && !p.begun.Load()
	if isUnplaced && !p.dir().IsZero() && m.o.AssignDirs != nil && m.current.Load().HasDirectories() {
		m.placements.tell(p.key(), p.dir())
	}
}
