package replica

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/vfs"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
)

// A replica moves to another log directory of its broker (KIP-113) by a copy, the future log. The mover copies the replica's
// log, and replaces it when the copy is complete. Requests wait for that last step only: see movedir_switch.go. Truncations,
// retention and changes of the role are applied to the future log too.

// MoveReplica moves this broker's replica of a partition to the log directory with an id. If this broker has no replica yet, it
// will be created there, and the error is ErrReplicaNotHere. A move to the current directory cancels a running move. Other
// errors: ErrStorage, and those of [log.Dirs.CreateFuture].
func (m *Manager) MoveReplica(topic string, partition int32, dir metadata.UUID) error {
	p, err := m.Partition(topic, partition)
	if err != nil {
		m.preferred.set(log.Name{Topic: topic, Partition: partition}, dir)
		return fmt.Errorf("%w: %s-%d", ErrReplicaNotHere, topic, partition)
	}
	if p.diskHangs() || m.o.Dirs.Watchdog(dir).Hung() {
		return p.errorf(errDiskHung)
	}
	p.futureMu.Lock()
	defer p.futureMu.Unlock()
	l := p.log.Load()
	if l == nil {
		return p.errorf(ErrStorage)
	}
	if f := m.o.Dirs.Future(topic, partition); f != nil {
		if metadata.UUID(m.o.Dirs.DirOf(f)) == dir {
			m.moves.add(p)
			return nil
		}
		m.moves.remove(p)
		m.failures.Clear(health.LogMoveFailed, p.subject())
		if err := m.o.Dirs.DeleteFuture(topic, partition); err != nil && f.Err() == nil {
			return err
		}
	}
	if metadata.UUID(m.o.Dirs.DirOf(l)) == dir {
		return nil
	}
	future, err := m.o.Dirs.CreateFuture(topic, partition, dir)
	if err != nil {
		return err
	}
	m.logger.Info("moving a replica to another log directory", "topic", topic, "partition", partition, "from", l.Dir(), "to", future.Dir())
	m.moves.remove(p) // a move that has just finished may still be listed, and would take this one with it
	m.moves.add(p)
	return nil
}

// preferredDirs says in which directories future replicas are created. As in Kafka, a restart loses this.
type preferredDirs struct {
	mu   sync.Mutex
	dirs map[log.Name]metadata.UUID
}

// maxPreferred limits the entries for replicas that may never come.
const maxPreferred = 100_000

func (p *preferredDirs) set(name log.Name, dir metadata.UUID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dirs == nil || len(p.dirs) >= maxPreferred {
		p.dirs = make(map[log.Name]metadata.UUID)
	}
	p.dirs[name] = dir
}

// of returns an entry, or zero.
func (p *preferredDirs) of(name log.Name) metadata.UUID {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dirs[name]
}

// take returns and removes an entry.
func (p *preferredDirs) take(name log.Name) metadata.UUID {
	p.mu.Lock()
	defer p.mu.Unlock()
	dir := p.dirs[name]
	delete(p.dirs, name)
	return dir
}

// moves are the running moves, and the goroutine that copies while there are any.
type moves struct {
	manager *Manager

	mu         sync.Mutex
	inProgress map[ident.TopicIDPartition]*move
	running    bool
	stepping   sync.Mutex // one step at a time
}

// move is one running move. Only the mover uses it.
type move struct {
	p      *Partition
	until  time.Time // pause after an error
	failed string
	begun  bool // the first step is done
}

func (ms *moves) remove(p *Partition) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	delete(ms.inProgress, p.key())
}

// add starts or continues a move.
func (ms *moves) add(p *Partition) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if ms.inProgress == nil {
		ms.inProgress = make(map[ident.TopicIDPartition]*move)
	}
	if ms.inProgress[p.key()] == nil {
		ms.inProgress[p.key()] = &move{p: p}
	}
	if ms.running || ms.manager.o.Inline {
		return
	}
	ms.running = ms.manager.ticker.run(ms.run)
}

// resumeMove continues a move that an earlier process began, or deletes the copy if it is not needed.
func (m *Manager) resumeMove(p *Partition) {
	if !p.futureMu.TryLock() {
		return // the holder deals with the copy, and may wait for another disk
	}
	defer p.futureMu.Unlock()
	f, l := m.o.Dirs.Future(p.topic, p.index), p.log.Load()
	if f == nil || l == nil {
		return
	}
	if m.o.Dirs.DirOf(f) == m.o.Dirs.DirOf(l) || metadata.UUID(f.TopicID()) != p.id {
		if err := m.o.Dirs.DeleteFuture(p.topic, p.index); err != nil {
			m.logger.Warn("cannot remove an unfinished copy of a log", "dir", f.Dir(), "error", err.Error())
		}
		return
	}
	m.moves.add(p)
}

func (ms *moves) run() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ms.manager.ticker.ctx.Done():
			return
		case <-timer.C:
		}
		wait, more := ms.step()
		if !more {
			return
		}
		timer.Reset(wait)
	}
}

// idleMove is how long the mover waits for new records after it has copied everything and could not finish.
const idleMove = 20 * time.Millisecond

// step copies a part of each log in turn. It returns how long to wait before the next step, and whether a move is still
// running.
func (ms *moves) step() (wait time.Duration, more bool) {
	ms.stepping.Lock()
	defer ms.stepping.Unlock()
	ms.mu.Lock()
	list := make([]*move, 0, len(ms.inProgress))
	for _, mv := range ms.inProgress {
		list = append(list, mv)
	}
	ms.mu.Unlock()
	wait = time.Second
	for _, mv := range list {
		if ms.manager.ticker.ctx.Err() != nil {
			return 0, false
		}
		now := ms.manager.now()
		if pause := ms.manager.throttles.moves.wait(now); pause > 0 {
			wait = min(wait, pause, maxThrottlePause)
			break
		}
		if now.Before(mv.until) {
			wait = min(wait, mv.until.Sub(now))
			continue
		}
		done, progress, err := ms.manager.advanceUnlessHung(mv)
		if err == nil && mv.failed != "" {
			mv.failed = ""
			ms.manager.failures.Clear(health.LogMoveFailed, mv.p.subject())
		}
		switch {
		case done || errors.Is(err, context.Canceled):
			ms.end(mv)
			wait = 0 // the next move of this replica may have been waiting for the switch
		case err != nil:
			mv.until = now.Add(time.Second)
			ms.manager.failures.Note(health.LogMoveFailed, mv.p.subject(), err.Error())
			if mv.failed != err.Error() {
				mv.failed = err.Error()
				ms.manager.logger.Warn("cannot move a replica to another log directory; trying again", "topic", mv.p.topic, "partition", mv.p.index, "error", mv.failed)
			}
		case progress:
			wait = 0
		default:
			wait = min(wait, idleMove)
		}
	}
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if len(ms.inProgress) == 0 {
		ms.running = false
		return 0, false
	}
	return wait, true
}

func (ms *moves) end(mv *move) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if ms.inProgress[mv.p.key()] == mv {
		delete(ms.inProgress, mv.p.key())
	}
}

// moveBytes is how much is copied at a time.
const moveBytes = 1 << 20

// errHole delays a move, because the future log would count as whole.
var errHole = errors.New("segments of the log were removed; the move waits until the partition has a leader")

// advanceUnlessHung is advanceMove, which fails if one of the two disks hangs.
func (m *Manager) advanceUnlessHung(mv *move) (bool, bool, error) {
	var target *vfs.Watchdog
	if f := m.o.Dirs.Future(mv.p.topic, mv.p.index); f != nil {
		target = f.Watchdog()
	}
	var done, progress bool
	var err error
	if !unlessHung(&mv.p.copying, func() { done, progress, err = m.advanceMove(mv) }, mv.p.watchdog(), target) {
		m.reportStuckSwitch(mv.p)
		return false, false, errDiskHung
	}
	return done, progress, err
}

// advanceMove does one step of a move. done says that the move has ended: it is complete, or the replica was removed.
func (m *Manager) advanceMove(mv *move) (done, progress bool, err error) {
	p := mv.p
	l, f := p.log.Load(), m.o.Dirs.Future(p.topic, p.index)
	if l == nil || f == nil || p.role.Load().gone {
		return true, false, nil
	}
	if err := errors.Join(l.Err(), f.Err()); err != nil {
		if f.Err() != nil {
			m.logger.Error("replica not moved: the new log directory has failed", "topic", p.topic, "partition", p.index, "error", err.Error())
		}
		return true, false, nil
	}
	if _, found := l.Hole(); found {
		return false, false, errHole
	}
	f.SetConfig(l.Config().ForFuture())
	// Compaction does not wait for a copy whose disk is away. So a copy that was there before may have values whose tombstones are gone.
	if !mv.begun && l.Config().CleanupCompact && f.EndOffset() > l.StartOffset() {
		if err := beginAgain(l, f); err != nil {
			return false, false, err
		}
	}
	mv.begun = true
	if err := follow(l, f); err != nil {
		return false, false, err
	}
	if f.EndOffset() < l.EndOffset() {
		n, err := copyOnce(l, f)
		m.throttles.moves.record(n, m.now())
		return false, n > 0, err
	}
	if err := f.Flush(f.EndOffset()); err != nil { // so that little is left for the last step
		return false, false, err
	}
	moved, err := m.finishMove(p, l)
	return moved, false, err
}
