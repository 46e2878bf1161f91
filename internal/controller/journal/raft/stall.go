package raft

import (
	"path/filepath"
	"sync"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"

	pb "go.etcd.io/raft/v3/raftpb"
)

const (
	// stepDownTimeouts is after how many election timeouts a stalled leader gives way although it has heard of no other.
	stepDownTimeouts = 5
	// maxStalledQueue limits the messages that a stalled voter keeps. Raft repeats the dropped ones.
	maxStalledQueue = 1000
	// probeInterval is how often a voter tries its disk, and how long the disk may take for that.
	probeInterval = 5 * time.Second
)

// stallWatch notices that the goroutine of a journal does not come back from its work, because the disk hangs or is full.
//
// Among the voters that needs no care: the goroutine also sends Raft's messages, so the others take the node for dead. But other
// goroutines of the node go on answering from its last status. A stalled leader would keep the observers and their heartbeats for
// itself, and the new leader would fence them all. And the node's broker would never learn that it has lost or won partitions.
type stallWatch struct {
	period time.Duration
	// report is called after each period of a stall with its beginning, and with the zero time at its end. The calls do not overlap.
	report func(since time.Time)

	mu      sync.Mutex
	timer   *time.Timer
	began   time.Time // zero between two pieces of work
	stalled bool
}

// run does a piece of the goroutine's work.
func (w *stallWatch) run(work func() error) error {
	if w == nil {
		return work()
	}
	w.mu.Lock()
	w.began = time.Now()
	if w.timer == nil {
		w.timer = time.AfterFunc(w.period, w.check)
	} else {
		w.timer.Reset(w.period)
	}
	w.mu.Unlock()
	err := work()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer.Stop()
	if w.stalled {
		w.report(time.Time{})
	}
	w.began, w.stalled = time.Time{}, false
	return err
}

func (w *stallWatch) check() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.began.IsZero() || time.Since(w.began) < w.period {
		return // the timer was that of earlier work
	}
	w.stalled = true
	w.report(w.began)
	w.timer.Reset(w.period)
}

// voterStall is what a voter knows without its goroutine. Engine.mu guards it.
type voterStall struct {
	since       time.Time // zero: the goroutine works
	hidesLeader bool      // the status names a leader that must not be shown any more
	heardEpoch  int32     // the latest in which a leader has sent a message
	heardLeader int32
}

// noteLeader notes the leader that has sent some messages.
func (s *voterStall) noteLeader(from int32, messages []*pb.Message) {
	for _, m := range messages {
		if t := m.GetType(); (t == pb.MsgHeartbeat || t == pb.MsgApp) && int32(m.GetTerm()) >= s.heardEpoch {
			s.heardEpoch, s.heardLeader = int32(m.GetTerm()), from
		}
	}
}

// adjust returns the status that a voter shows in place of the goroutine's last one.
func (s *voterStall) adjust(status journal.Status) journal.Status {
	if s.since.IsZero() {
		return status
	}
	replaced := s.heardEpoch > status.Epoch && len(status.Voters) > 1
	if s.hidesLeader || replaced {
		status.Leader = -1
	}
	status.Votes = false
	status.Stall = &journal.Stall{Since: s.since, Leader: status.Leader}
	if replaced && status.LeaderCommitted >= 0 {
		status.Stall.Leader = s.heardLeader
	}
	return status
}

// noteStall is the report of a voter's stallWatch. A leader does not give way at once: if all voters have slow disks, they elect no
// other, and its changes are committed in the end.
//
// The call of Follow may overlap with one of the goroutine, in any order. That is safe, because Follow only takes the right to append
// away. The goroutine resigns after it, and so tells the handler the truth last; if it still leads, Lead follows.
func (e *Engine) noteStall(since time.Time) {
	e.shared.mu.Lock()
	status, s := e.shared.status, &e.shared.stall
	leads := status.Leader == e.o.NodeID
	outdated := s.heardEpoch > status.Epoch || leads && time.Since(since) >= stepDownTimeouts*e.o.ElectionTimeout
	hidesLeader := !since.IsZero() && outdated && len(status.Voters) > 1
	isNew := hidesLeader && !s.hidesLeader
	s.since, s.hidesLeader = since, hidesLeader
	e.shared.mu.Unlock()
	if !isNew || !leads {
		return
	}
	e.o.Logger.Info("this node gives up the leadership of the metadata log, because it waits for its disk", "directory", e.dir, "epoch", status.Epoch)
	e.handler.Follow(status.Epoch, -1)
	e.enqueue(func(loop *eventLoop) error {
		loop.revokeLead()
		return nil
	})
}

// noteStall is the report of an observer's stallWatch.
func (e *Observer) noteStall(since time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.stalledSince = since
}

// diskProbe finds a hung disk in a quorum that writes nothing. Otherwise the voter would count as sound until a change needs it. The
// probe has a goroutine of its own, so that a sync that is merely slow causes no election.
type diskProbe struct {
	last time.Time
	done chan struct{} // nil before the first probe
}

func (p *diskProbe) wait() {
	if p.done != nil {
		<-p.done
	}
}

// probeDisk starts a probe when one is due. It first waits for the previous one, and so stalls the voter if that hangs.
func (e *eventLoop) probeDisk() error {
	p := &e.probe
	if time.Since(p.last) < probeInterval || e.isOnlyVoter() {
		return nil
	}
	p.wait()
	done := make(chan struct{})
	p.last, p.done = time.Now(), done
	go func() {
		defer close(done)
		// This file never changes, so its first byte can be written again at any time. Errors are left to the log's own writes.
		vfs.Probe(metalog.WithoutRetries(e.o.FS), filepath.Join(e.dir, "partition.metadata"))
	}()
	return nil
}
