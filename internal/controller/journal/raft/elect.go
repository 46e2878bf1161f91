package raft

import (
	"context"
	"errors"
	"slices"

	"gregor/internal/base/health"
	"gregor/internal/controller/journal"
	"gregor/internal/protocol/ident"

	etcd "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// quickElection is an election without the election timeout: at the start, and when the leader's process has ended. Each voter
// has its own tick, so that they seldom split the votes, and the next voter tries if the log of the first is too old. If it is
// started by mistake, it does no harm: a pre-vote does not disturb a leader that the others hear from.
type quickElection struct {
	left       int // ticks
	turn       int // ticks since it began
	rank       int // candidates this node among the voters that may lead
	candidates int
}

// Campaign implements journal.Journal.
func (e *Engine) Campaign() {
	e.enqueue(func(loop *eventLoop) error {
		if loop.isOnlyVoter() {
			return loop.node.Campaign()
		}
		loop.electSoon(-1)
		return nil
	})
}

// PeerGone reports that a voter's process has ended: its connection broke, and nobody listens at its address. If it was the
// leader, the others elect a new one at once.
func (e *Engine) PeerGone(id int32) {
	e.enqueue(func(loop *eventLoop) error {
		loop.node.ReportUnreachable(raftID(id))
		if loop.leader != id || loop.isLeader {
			return nil
		}
		e.o.Logger.Info("the leader of the metadata log has stopped", "leader", id, "epoch", loop.quorum.LeaderEpoch)
		if err := loop.node.ForgetLeader(); err != nil {
			return err
		}
		loop.electSoon(id)
		return nil
	})
}

// electSoon starts a quick election. gone is the voter that cannot lead, or -1.
func (e *eventLoop) electSoon(gone int32) {
	ids := slices.DeleteFunc(e.voters.IDs(), func(id int32) bool { return id == gone })
	rank := slices.Index(ids, e.o.NodeID)
	if rank < 0 {
		return
	}
	e.quick = quickElection{left: 2 * electionTicks, rank: rank, candidates: len(ids)}
	if rank == 0 {
		e.campaign()
	}
}

// yield delays this node's election when another voter has started one, so that they do not depose each other.
func (e *eventLoop) yield(m *pb.Message) {
	if t := m.GetType(); t == pb.MsgVote || t == pb.MsgPreVote {
		e.quick.turn = 0
	}
}

func (e *eventLoop) tickQuickElection() {
	h := &e.quick
	if h.left == 0 {
		return
	}
	h.left--
	h.turn++
	if e.node.BasicStatus().Lead != 0 {
		h.left = 0
	} else if h.turn%h.candidates == h.rank {
		e.campaign()
	}
}

// campaignAlone makes the only voter lead again, after a node that does not know that it is the only one has deposed it.
func (e *eventLoop) campaignAlone() error {
	if s := e.node.BasicStatus(); s.RaftState == etcd.StateLeader {
		return nil
	}
	return e.node.Campaign()
}

// campaign starts an election, unless there is a leader or an election of this node.
func (e *eventLoop) campaign() {
	s := e.node.BasicStatus()
	if e.join != nil || e.awaitsLog() || e.voters.Find(e.o.NodeID) == nil || s.Lead != 0 || s.RaftState == etcd.StateLeader || s.RaftState == etcd.StateCandidate {
		return
	}
	if err := e.node.Campaign(); err != nil {
		e.o.Logger.Debug("cannot start an election", "error", err)
	}
}

// peerUp reports that a voter is connected again. It gets missed messages before the next tick.
func (e *Engine) peerUp(id int32) {
	e.enqueue(func(loop *eventLoop) error {
		delete(loop.guard.refused, id) // it may be a new process, with the right log
		if loop.asking() {
			return loop.askEpochs()
		}
		if loop.quick.left > 0 && loop.quick.rank == 0 {
			loop.campaign()
		}
		return nil
	})
}

// reportRemoval reports that another voter has a committed change of the voters, at an offset, that does not contain this node. A
// newer change in this log may contain it again.
func (e *Engine) reportRemoval(id int32, offset int64) {
	e.enqueue(func(loop *eventLoop) error {
		if loop.voters.Has(e.o.NodeID, e.o.DirectoryID) && offset < loop.committedEnd() {
			return nil // this log would have that change, so the other node has another history: it was formatted as a quorum of its own
		}
		if loop.isRemovedAt(offset) {
			e.shared.mu.Lock()
			e.shared.removalEnd = max(e.shared.removalEnd, offset+1)
			e.shared.mu.Unlock()
			loop.noteRemoved(id)
		}
		return nil
	})
}

func (e *eventLoop) noteRemoved(by int32) {
	if e.wasRemoved {
		return
	}
	e.wasRemoved = true
	if e.join != nil {
		e.o.Problems.Set(health.QuorumDegraded, leftOut, "the other voters do not count it as a voter since its disk was replaced or the quorum was recovered, "+
			"so it follows as an observer; if it is not added by itself, remove the old voter and add this one")
	}
	if e.join != nil && e.voters.Version == 0 {
		e.o.Logger.Warn("the other voters do not count this node as a voter; it follows as an observer", "by", by, "directory_id", ident.UUID(e.o.DirectoryID).String(),
			"action", "after gregor recover it is added again by itself; if its disk was replaced, remove the old voter and add this one (kafka-metadata-quorum remove-controller, add-controller)")
	} else if e.join != nil {
		e.o.Logger.Warn("the other voters know this node with another directory id, since its disk was replaced: remove the old voter and add this one (kafka-metadata-quorum remove-controller, add-controller); until then it follows as an observer",
			"by", by, "directory_id", ident.UUID(e.o.DirectoryID).String())
	} else {
		e.o.Logger.Info("this node is no longer a voter; it follows as an observer", "by", by, "epoch", e.quorum.LeaderEpoch)
	}
	if e.o.Removed != nil {
		e.o.Removed()
	}
}

// leadAgain makes this node lead again after it stepped down for a joining voter. The others have not noticed, and elect it at
// once. It uses a transfer of leadership, which needs no pre-vote.
func (e *eventLoop) leadAgain() {
	e.o.Logger.Info("a voter joins: starting an election", "epoch", e.node.BasicStatus().GetTerm())
	_ = e.node.Step(&pb.Message{Type: new(pb.MsgTimeoutNow), From: new(raftID(e.o.NodeID)), To: new(raftID(e.o.NodeID))})
}

func (e *eventLoop) tick() error {
	e.tickApache()
	e.tickGuard()
	e.tickLeaderless()
	e.tickProblems()
	if e.join != nil {
		return e.tickJoining()
	}
	if e.isOnlyVoter() {
		return e.campaignAlone()
	}
	if e.voters.Find(e.o.NodeID) == nil {
		// If a leader's change adds this node, it sends messages. If the change removes it, it sends none. This node never
		// starts an election, so the ticks do not count for that. But a voter with an older log may still ask for its vote.
		//
		// The leader that added this node may have stepped down before this node had the change, and may need its vote to lead
		// again. An observer drops the request that makes it an engine, and the next one comes up to two election timeouts
		// later. So the node waits longer than that before it is an observer again; otherwise it would drop every request.
		e.silentTicks++
		if e.silentTicks > 3*electionTicks {
			e.checkRemoval()
		}
		if e.silentTicks > electionTicks {
			return e.node.ForgetLeader()
		}
		return nil
	}
	if e.awaitsLog() {
		e.silentTicks++
		if e.silentTicks > electionTicks {
			return e.node.ForgetLeader() // Raft's ticks would start an election
		}
		return nil
	}
	e.node.Tick()
	e.tickQuickElection()
	e.offerAgain()
	return nil
}

// Resign implements journal.Journal. For an engine that is Stepped it only starts the transfer.
func (e *Engine) Resign(ctx context.Context) error {
	began := false
	if err := e.do(ctx, func(loop *eventLoop) error { began = loop.transfer(); return nil }); err != nil || !began || e.isStepped() {
		return err
	}
	return e.await(ctx, func() bool { return e.shared.status.Leader != e.o.NodeID && e.shared.status.Leader >= 0 })
}

// transfer starts to transfer leadership to the voter that is most likely to win, and reports whether there is one.
func (e *eventLoop) transfer() bool {
	if !e.isLeader {
		return false
	}
	best, match := uint64(0), uint64(0)
	e.node.WithProgress(func(id uint64, _ etcd.ProgressType, p tracker.Progress) {
		// Raft forgets RecentActive in each election timeout, and Apache Kafka's voters show less often that they run.
		a := e.apacheVoter(nodeID(id))
		if active := p.RecentActive || a != nil && a.follows(e.quorum.LeaderEpoch); id != raftID(e.o.NodeID) && active && (best == 0 || p.Match > match) {
			best, match = id, p.Match
		}
	})
	if best == 0 {
		return false
	}
	e.o.Logger.Info("transferring the leadership of the metadata log", "to", nodeID(best), "epoch", e.quorum.LeaderEpoch)
	e.node.TransferLeader(best)
	if e.handlerLeads {
		e.revokeLead()
	}
	return true
}

// await waits until holds returns true. holds is called with mu held.
func (e *Engine) await(ctx context.Context, holds func() bool) error {
	for {
		e.shared.mu.Lock()
		switch {
		case holds():
			e.shared.mu.Unlock()
			return nil
		case e.shared.failed != nil || e.shared.closed:
			err := errors.Join(journal.ErrClosed, e.shared.failed)
			e.shared.mu.Unlock()
			return err
		}
		if e.shared.changed == nil {
			e.shared.changed = make(chan struct{})
		}
		changed := e.shared.changed
		e.shared.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// notify wakes the callers of await.
func (e *Engine) notify() {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	if e.shared.changed != nil {
		close(e.shared.changed)
		e.shared.changed = nil
	}
}
