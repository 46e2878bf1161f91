package replica

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/base/lists"
	"gregor/internal/base/vfs"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logio"
)

// A replica moves to another log directory of its broker (KIP-113) by way of a copy, the future
// log. A background goroutine copies the records, applies truncations and retention to the copy
// too, and replaces the log when the copy is complete. Requests wait only during that last step,
// the switch.

// MoveReplica starts to move this broker's replica of a partition to the log directory dir. If the
// broker has no such replica yet, it remembers dir for the creation, and returns ErrReplicaNotHere.
// A move to the current directory cancels a running move. MoveReplica can also return ErrStorage,
// or an error from creating the future log.
func (m *Manager) MoveReplica(topic string, partition int32, dir metadata.UUID) error {
	p, err := m.Partition(topic, partition)
	if err != nil {
		m.preferred.set(ident.TopicPartition{Topic: topic, Partition: partition}, dir)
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
	// An earlier directory move of this replica may have just finished, and still be in m.moves.
	// Replace its entry. Otherwise the cleanup of the old move would end the new move too.
	m.moves.remove(p)
	m.moves.add(p)
	return nil
}

// preferredDirs stores the requested log directories of replicas that do not exist yet. As in
// Kafka, a restart forgets them.
type preferredDirs struct {
	mu   sync.Mutex
	dirs map[ident.TopicPartition]metadata.UUID
}

// maxPreferred limits the size of preferredDirs, because clients can name replicas that are never
// created.
const maxPreferred = 100_000

func (p *preferredDirs) set(name ident.TopicPartition, dir metadata.UUID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dirs == nil || len(p.dirs) >= maxPreferred {
		p.dirs = make(map[ident.TopicPartition]metadata.UUID)
	}
	p.dirs[name] = dir
}

// of returns the requested directory of a replica, or the zero id.
func (p *preferredDirs) of(name ident.TopicPartition) metadata.UUID {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dirs[name]
}

// take removes and returns the log directory that was requested for a replica. It returns the zero
// id if there is none.
func (p *preferredDirs) take(name ident.TopicPartition) metadata.UUID {
	p.mu.Lock()
	defer p.mu.Unlock()
	dir := p.dirs[name]
	delete(p.dirs, name)
	return dir
}

// moves tracks the running moves between log directories. One goroutine copies for all of them, and
// exits when no move is left.
type moves struct {
	manager *Manager
	// promote replaces a partition's log with its future log. It is always Dirs.Promote, except in
	// a test that needs to act just before the replacement.
	promote func(topic string, partition int32) (*log.Log, error)

	mu         sync.Mutex
	inProgress map[ident.TopicIDPartition]*move
	running    bool
	stepping   sync.Mutex // stepping serializes calls of step.
}

// move is the state of a replica that is moving to another log directory. Only moves.step and its
// callees access it.
type move struct {
	p      *Partition
	until  time.Time // until is the end of the pause after an error.
	failed string
	begun  bool // begun is set once this process has started to copy.
	// caughtUp is true if the last chunk has reached the end that the log had before that chunk.
	caughtUp bool
	ended    bool
}

func (ms *moves) remove(p *Partition) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	delete(ms.inProgress, p.key())
}

// add registers p as moving to another log directory, and starts the copying goroutine if
// necessary.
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

// resumeMove continues a move between log directories that a restart has interrupted. If the future
// log is no longer needed, it deletes that log instead.
func (m *Manager) resumeMove(p *Partition) {
	if !p.futureMu.TryLock() {
		// Another goroutine is creating, deleting or promoting the future log. Do not wait for it,
		// because it may be blocked on another disk.
		return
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
	for {
		wait, more := ms.step()
		if !more || !clock.Sleep(ms.manager.ticker.ctx, wait) {
			return
		}
	}
}

// idleMove is how long a move between log directories pauses when it has nothing to copy, but
// cannot finish yet.
const idleMove = 20 * time.Millisecond

// step copies one chunk of each log that is moving to another directory. It returns how long to
// wait before the next call, and whether any move is still running.
//
// The logs are copied one after the other, because that needs the disks' bandwidth. The beginning
// and the end of a move need syncs instead, and so run side by side.
func (ms *moves) step() (wait time.Duration, more bool) {
	ms.stepping.Lock()
	defer ms.stepping.Unlock()
	m := ms.manager
	ms.mu.Lock()
	list := slices.Collect(maps.Values(ms.inProgress))
	ms.mu.Unlock()
	ms.runSideBySide(m.beginMove, lists.Filter(list, func(mv *move) bool { return !mv.begun }))
	wait = time.Second
	for _, mv := range list {
		now := m.now()
		if pause := m.throttles.moves.wait(now); pause > 0 {
			wait = min(wait, pause, maxThrottlePause)
			break
		}
		wait = min(wait, ms.runStage(m.advanceMove, mv))
	}
	wait = min(wait, ms.runSideBySide(m.completeMove, lists.Filter(list, func(mv *move) bool { return mv.caughtUp })))
	if m.ticker.ctx.Err() != nil {
		return 0, false
	}
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if len(ms.inProgress) == 0 {
		ms.running = false
		return 0, false
	}
	return wait, true
}

// moveStage is a part of a move. The done result is true if the move is over: it is complete, the
// replica was removed, or one of the two logs has failed.
type moveStage func(*move) (done, progress bool, err error)

// runSideBySide is like runStage for several moves.
func (ms *moves) runSideBySide(stage moveStage, ready []*move) (wait time.Duration) {
	waits := make([]time.Duration, len(ready))
	logio.Parallel(len(ready), ms.manager.o.Dirs.SideBySide(), func(i int) { waits[i] = ms.runStage(stage, ready[i]) })
	return slices.Min(append(waits, time.Second))
}

// runStage runs a stage of a move, unless the move pauses after an error. It returns how long the
// move can wait for the next step.
func (ms *moves) runStage(stage moveStage, mv *move) (wait time.Duration) {
	m := ms.manager
	now := m.now()
	if mv.ended || m.ticker.ctx.Err() != nil {
		return 0
	}
	if now.Before(mv.until) {
		return mv.until.Sub(now)
	}
	done, progress, err := m.runUnlessHung(stage, mv)
	if err == nil && mv.failed != "" && (done || progress) {
		mv.failed = ""
		m.failures.Clear(health.LogMoveFailed, mv.p.subject())
	}
	switch {
	case done || errors.Is(err, context.Canceled):
		ms.end(mv)
		return 0 // Another move of this replica may have been waiting for this one to end.
	case err != nil:
		mv.until = now.Add(time.Second)
		m.failures.Note(health.LogMoveFailed, mv.p.subject(), err.Error())
		if mv.failed != err.Error() {
			mv.failed = err.Error()
			m.logger.Warn("cannot move a replica to another log directory; trying again",
				"topic", mv.p.topic, "partition", mv.p.index, "error", mv.failed)
		}
		return time.Second
	case progress:
		return 0
	}
	return idleMove
}

func (ms *moves) end(mv *move) {
	mv.ended = true
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if ms.inProgress[mv.p.key()] == mv {
		delete(ms.inProgress, mv.p.key())
	}
}

// moveBytes is how many bytes a move between log directories copies at a time.
const moveBytes = 1 << 20

// errHole postpones the move of a log that has lost segment files. The copy would show no sign of
// the loss, and would be mistaken for a complete log.
var errHole = errors.New("segments of the log were removed; the move waits until the partition has a leader")

// runUnlessHung runs a stage of a move, but returns errDiskHung if the source or the target disk
// hangs. The stage works on a copy of mv, because it may continue after this call.
func (m *Manager) runUnlessHung(stage moveStage, mv *move) (bool, bool, error) {
	var target *vfs.Watchdog
	if f := m.o.Dirs.Future(mv.p.topic, mv.p.index); f != nil {
		target = f.Watchdog()
	}
	var done, progress bool
	var err error
	next := *mv
	if !unlessHung(&mv.p.copying, func() { done, progress, err = stage(&next) }, mv.p.watchdog(), target) {
		m.reportStuckSwitch(mv.p)
		return false, false, errDiskHung
	}
	*mv = next
	return done, progress, err
}

// logsOfMove returns the log of a moving replica and its future log. Both are nil if the move is
// over.
func (m *Manager) logsOfMove(p *Partition) (l, f *log.Log) {
	l, f = p.log.Load(), m.o.Dirs.Future(p.topic, p.index)
	if l == nil || f == nil || p.role.Load().gone {
		return nil, nil
	}
	if err := errors.Join(l.Err(), f.Err()); err != nil {
		if f.Err() != nil {
			m.logger.Error("replica not moved: the new log directory has failed",
				"topic", p.topic, "partition", p.index, "error", err.Error())
		}
		return nil, nil
	}
	return l, f
}

// beginMove makes the future log a prefix of the replica's log.
func (m *Manager) beginMove(mv *move) (done, progress bool, err error) {
	l, f := m.logsOfMove(mv.p)
	if l == nil {
		return true, false, nil
	}
	return false, false, mv.align(l, f)
}

func (mv *move) align(l, f *log.Log) error {
	if _, found := l.Hole(); found {
		return errHole
	}
	f.SetConfig(l.Config().ForFuture())
	// For a compacted topic, discard a future log that is left from before a restart. Its disk may
	// have been absent for a while, during which compaction removed a tombstone from the current
	// log. The future log may still have a value for that key, and would bring the deleted key
	// back.
	if !mv.begun && l.Config().CleanupCompact && f.EndOffset() > l.StartOffset() {
		if err := resetFuture(l, f); err != nil {
			return err
		}
	}
	mv.begun = true
	return alignFuture(l, f)
}

// advanceMove copies the next chunk of a replica to its future log.
func (m *Manager) advanceMove(mv *move) (done, progress bool, err error) {
	mv.caughtUp = false
	l, f := m.logsOfMove(mv.p)
	if l == nil {
		return true, false, nil
	}
	if err := mv.align(l, f); err != nil {
		return false, false, err
	}
	// Compare with the end from before the copy. A busy log always has newer records afterwards.
	end := l.EndOffset()
	progress, err = m.copyChunk(l, f)
	mv.caughtUp = err == nil && f.EndOffset() >= end
	return false, progress, err
}

func (m *Manager) copyChunk(l, f *log.Log) (copied bool, err error) {
	if f.EndOffset() >= l.EndOffset() {
		return false, nil
	}
	n, err := copyOnce(l, f)
	m.throttles.moves.record(n, m.now())
	return n > 0, err
}

// completeMove replaces a replica's log with its future log, which has just caught up.
func (m *Manager) completeMove(mv *move) (done, progress bool, err error) {
	mv.caughtUp = false
	l, f := m.logsOfMove(mv.p)
	if l == nil {
		return true, false, nil
	}
	// Sync the copy while appends still run. Replacing the log with the copy blocks appends, and
	// should have little left to sync.
	if err := f.Flush(f.EndOffset()); err != nil {
		return false, false, err
	}
	moved, err := m.finishMove(mv.p, l)
	return moved, false, err
}
