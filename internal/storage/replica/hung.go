package replica

import (
	"fmt"
	"math"
	"slices"
	"sync/atomic"

	"gregor/internal/base/vfs"
	"gregor/internal/metadata"
)

// A system call on a hung disk cannot be cancelled, and the blocked goroutine keeps holding the
// replica's locks. So the replica can neither close its log nor switch between leader and follower.
// Instead, it refuses new requests before they take a lock, and the controller moves the leadership
// to another broker.

// errDiskHung is returned for a replica for as long as its disk does not respond.
var errDiskHung = fmt.Errorf("%w: its disk does not answer", ErrStorage)

// diskWork tracks the disk operations of a replica that are queued or running. All fields are
// atomic, so they can be read while a hung operation holds the replica's locks.
type diskWork struct {
	// disk is the log directory that holds the log, or in which the log is about to be created.
	disk atomic.Pointer[disk]
	// switchingTo is nil except during the last step of a move between log directories, when it is
	// the target directory. That step blocks if either of the two disks hangs.
	switchingTo atomic.Pointer[disk]
	// placedEarly is set if the target disk hung during a move between log directories, and the
	// controller was told the new directory before the move was complete.
	placedEarly atomic.Bool
	// leftBehind counts the operations that are still running although their callers have stopped
	// waiting, because the disk hung.
	leftBehind atomic.Int32
	// begun is set when the replica first becomes a leader or a follower. Until then, requests do
	// not find the replica.
	begun atomic.Bool
	// stepQueued is set while a job is queued that applies the newest metadata to the replica; see
	// takeStep.
	stepQueued atomic.Bool
	// removed is set once the metadata has removed the replica from this broker.
	removed atomic.Bool
	// repairing is set during a disk operation that repairs the log. copying is set during one that
	// moves the log to another log directory.
	repairing, copying atomic.Bool
	// deposedBelow is the lowest leader epoch in which this replica may still serve as the leader.
	// Raising it stops a former leader at once, even if a slow disk delays its switch to follower.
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

// unlessHung runs the step function, but stops waiting for it if one of the disks hangs. It reports
// whether the function has finished. One hung disk thus cannot block a goroutine that serves the
// replicas of all disks.
//
// The busy flag is set while the function runs. unlessHung does nothing if the flag is still set
// from an earlier call, or if a disk already hangs.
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

// isDeposed reports whether the metadata has ended ld's term as leader, although a slow disk may
// still keep the replica from changing its role. It returns false if ld is nil.
func (p *Partition) isDeposed(ld *leader) bool { return ld != nil && ld.epoch < p.deposedBelow.Load() }

// DiskHangs must be called when a disk stops responding. It ends the long polls of the replicas on
// that disk.
func (m *Manager) DiskHangs() {
	m.All(func(p *Partition) {
		if p.diskHangs() {
			p.wakeAll()
		}
	})
}

// applyWithoutDisk is called when a slow disk keeps replicas from applying a metadata change in
// time. It does the two urgent things that need no disk access:
//   - It stops the replicas that have lost their leadership from serving requests.
//   - It tells the controller the log directories of new replicas.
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

// depose stops the replica from serving as leader if its leader epoch is below the given epoch. It
// does not wait for running appends, so these may still reach the log. That is safe for two
// reasons:
//   - The former leader no longer advances the high watermark, so it does not commit these records.
//   - Becoming a follower or a leader again needs roleMu, and so waits until the appends have
//     ended.
func (m *Manager) depose(p *Partition, epoch int32) {
	p.deposedBelow.Store(epoch)
	if ld := p.role.Load().leader; p.isDeposed(ld) {
		ld.resign()
		p.announceEnd(m, ld)
		p.noteTiered()
		p.wakeAll()
	}
}

// placeEarly tells the controller the log directory of a new replica before the log exists.
// Otherwise the controller would not know that the replica is on a hung disk, and would keep it as
// the leader. If the log ends up in another directory, the broker sends a correction once it sees
// the wrong directory in the metadata.
func (m *Manager) placeEarly(p *Partition, mp *metadata.Partition) {
	isUnplaced := mp.Dir(m.o.NodeID) == metadata.DirUnassigned && !p.begun.Load()
	if isUnplaced && !p.dir().IsZero() && m.reportsDirs() {
		m.placements.report(p.key(), p.dir())
	}
}
