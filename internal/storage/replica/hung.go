package replica

import (
	"fmt"
	"math"
	"slices"
	"sync/atomic"

	"gregor/internal/base/vfs"
	"gregor/internal/metadata"
)

// A system call on a hung disk cannot be cancelled, and its goroutine holds the locks of the
// replica. The replica therefore keeps its log and its role. It refuses new requests before they
// take a lock, and the controller moves the leadership to another broker.

// errDiskHung is the ErrStorage of a replica whose disk hangs. The condition ends when the disk
// responds again.
var errDiskHung = fmt.Errorf("%w: its disk does not answer", ErrStorage)

// diskWork tracks the disk operations of a replica that are queued or running. All fields are
// atomic, so they can be read while a hung operation holds the replica's locks.
type diskWork struct {
	// disk is the log directory that holds the log, or in which the log is about to be created.
	disk atomic.Pointer[disk]
	// switchingTo is the target directory during the last step of a move, which depends on both
	// disks. Otherwise it is nil.
	switchingTo atomic.Pointer[disk]
	// placedEarly is set if reportStuckSwitch has reported the target directory before the move was
	// complete.
	placedEarly atomic.Bool
	// leftBehind counts the calls that OnDisk has abandoned, and that are still running.
	leftBehind atomic.Int32
	// begun is set once the replica has had a role. Requests do not find the replica before that.
	begun atomic.Bool
	// stepQueued is set while a job is queued that applies the newest metadata to the replica; see
	// takeStep.
	stepQueued atomic.Bool
	// removed is set once the metadata has removed the replica from this broker.
	removed atomic.Bool
	// repairing and copying are set while a step of a repair, or of a move between directories, is
	// running.
	repairing, copying atomic.Bool
	// deposedBelow fences leaders: a leader with a lower epoch serves no requests, even if a slow
	// disk has delayed the role change.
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

// unlessHung runs one step of work for a replica, on behalf of a goroutine that serves all disks.
// It returns false if it skipped the step, or stopped waiting because a disk hangs. busy is set
// while the step runs, so the replica's next step is skipped until an abandoned step has ended.
func unlessHung(busy *atomic.Bool, step func(), disks ...*vfs.Watchdog) (ended bool) {
	if slices.ContainsFunc(disks, (*vfs.Watchdog).Hung) || busy.Swap(true) {
		return false
	}
	return vfs.AwaitAll(disks, func() {
		defer busy.Store(false)
		step()
	})
}

// checkDisk returns an error if the replica's disk hangs, or if the replica has lost its leadership
// while the role change still waits for the disk. It takes no lock.
func (p *Partition) checkDisk() error {
	switch {
	case p.isDeposed(p.role.Load().leader):
		return p.errorf(ErrNotLeader)
	case p.diskHangs():
		return p.errorf(errDiskHung)
	}
	return nil
}

// isDeposed reports whether Manager.depose has fenced ld. It returns false if ld is nil.
func (p *Partition) isDeposed(ld *leader) bool { return ld != nil && ld.epoch < p.deposedBelow.Load() }

// DiskHangs ends the long polls of the replicas on hung disks. The caller calls it when a disk has
// begun to hang.
func (m *Manager) DiskHangs() {
	m.All(func(p *Partition) {
		if p.diskHangs() {
			p.wakeAll()
		}
	})
}

// applyWithoutDisk applies the urgent parts of metadata changes whose disk jobs have not finished
// in time. It fences replaced leaders and reports the directories of new replicas, neither of which
// needs the disk.
func (m *Manager) applyWithoutDisk(steps []*step) {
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

// depose fences the replica's leader if its epoch is below the given epoch, without waiting for
// running appends. This is safe although such an append may still reach the log. A resigned leader
// never moves the high watermark, so it does not commit the records. And the next role needs
// roleMu, so it begins only after the append has ended.
func (m *Manager) depose(p *Partition, epoch int32) {
	p.deposedBelow.Store(epoch)
	if ld := p.role.Load().leader; p.isDeposed(ld) {
		ld.resign()
		p.announceEnd(m, ld)
		p.noteTiered()
		p.wakeAll()
	}
}

// placeEarly reports the directory of a new replica to the controller before the log exists.
// Otherwise the controller would not know that the replica is on a hung disk, and would keep it as
// the leader. If the log ends up in another directory, place corrects the entry when it appears in
// the metadata.
func (m *Manager) placeEarly(p *Partition, mp *metadata.Partition) {
	isUnplaced := mp.Dir(m.o.NodeID) == metadata.DirUnassigned && !p.begun.Load()
	if isUnplaced && !p.dir().IsZero() && m.reportsDirs() {
		m.placements.report(p.key(), p.dir())
	}
}
