package raft

import (
	"path/filepath"
	"sync"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/storage/log/logfile"

	pb "go.etcd.io/raft/v3/raftpb"
)

const (
	// stepDownTimeouts is the number of election timeouts after which a stalled leader steps down
	// even if it has not heard from a new leader.
	stepDownTimeouts = 5
	// maxStalledQueue limits the queue of a stalled voter. Further messages are dropped, and Raft
	// resends them.
	maxStalledQueue = 1000
	// probeInterval is the time between checks that the disk still responds. Each check must finish
	// before the next one is due.
	probeInterval = 5 * time.Second
)

// stallWatch detects that a journal's event loop is blocked, typically because its disk hangs or is
// full.
//
// The other voters notice a stall by themselves: they get no Raft heartbeats, and elect a new
// leader. The problem is the stalled node, whose other goroutines still answer requests as if
// nothing had changed. Without stallWatch:
//   - The brokers would keep sending their heartbeats to the stalled leader, so the new leader
//     would fence them.
//   - The broker in the stalled process would never learn of partition leadership changes.
type stallWatch struct {
	period time.Duration
	// report is called periodically while the event loop is blocked, with the time at which it
	// became blocked. It is called with the zero time when the loop runs again. The calls do not
	// overlap.
	report func(since time.Time)

	mu      sync.Mutex
	timer   *time.Timer
	began   time.Time // began is when the current work started, or zero while idle.
	stalled bool
}

// run calls work(), and reports a stall if that takes longer than w.period. If w is nil, the call
// is not timed.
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
		return // The timer was set for work that has already finished.
	}
	w.stalled = true
	w.report(w.began)
	w.timer.Reset(w.period)
}

// voterStall is the state that keeps a voter's Status accurate while its event loop is blocked.
// sharedState.mu guards it.
type voterStall struct {
	// since is when the stall began, or zero if there is no stall.
	since time.Time
	// hidesLeader is true if the leader in the published status is outdated, and must not be
	// reported.
	hidesLeader bool
	// heardEpoch and heardLeader identify the newest leader from which a message has arrived, even
	// if the message is still queued.
	heardEpoch  int32
	heardLeader int32
}

// noteLeader records the sender as the newest leader if the messages include an append or heartbeat
// of the highest epoch so far.
func (s *voterStall) noteLeader(from int32, messages []*pb.Message) {
	for _, m := range messages {
		if t := m.GetType(); (t == pb.MsgHeartbeat || t == pb.MsgApp) && int32(m.GetTerm()) >= s.heardEpoch {
			s.heardEpoch, s.heardLeader = int32(m.GetTerm()), from
		}
	}
}

// adjust corrects a voter's last published status while its event loop is blocked on the disk and
// cannot publish a new one. At other times it returns the status unchanged.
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

// noteStall is called periodically while a voter's event loop is blocked on the disk. The argument
// is the time at which the loop became blocked, or zero once it runs again.
//
// A blocked leader steps down when it hears from a newer leader, or after several election
// timeouts. It does not step down at once, because all voters may have slow disks. In that case no
// other leader is elected, and this leader's changes eventually commit.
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
	e.o.Logger.Info("this node gives up the leadership of the metadata log, because it waits for its disk",
		"directory", e.dir, "epoch", status.Epoch)
	// Tell the handler that this node no longer leads. Normally the event loop does that, but it is
	// blocked. If the loop resumes and calls the handler at the same time, any order is safe,
	// because Follow only withdraws the right to append.
	//
	// Then queue a task that makes the loop report the node's actual role when it resumes. If this
	// node turns out to be still the leader, the loop calls Lead again.
	e.handler.Follow(status.Epoch, -1)
	e.enqueue(func(loop *eventLoop) error {
		loop.revokeLead()
		return nil
	})
}

// noteStall records since when the observer's event loop has been blocked on the disk. A zero time
// means that it is running again.
func (e *Observer) noteStall(since time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.stalledSince = since
}

// diskProbe detects a voter's hung disk while the quorum is idle. Without it, the voter would
// appear healthy until its next write.
//
// It periodically syncs an existing file. The sync runs on its own goroutine, so that a slow sync
// causes no election. But if the sync is still running when the next one is due, the event loop
// waits for it. The voter then counts as stalled, as if a write had hung.
type diskProbe struct {
	last time.Time
	done chan struct{} // done is closed when the latest probe ends, and is nil before the first.
}

func (p *diskProbe) wait() {
	if p.done != nil {
		<-p.done
	}
}

// probeDisk starts a disk probe if one is due. It first waits for the previous probe, so a hung
// disk blocks the event loop and triggers the stallWatch.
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
		// The probe rewrites the file's first byte, which is safe because the content never
		// changes. Disk errors are ignored here; the log's next write reports them.
		vfs.Probe(metalog.WithoutRetries(e.o.FS), filepath.Join(e.dir, logfile.PartitionMetadataFile))
	}()
	return nil
}
