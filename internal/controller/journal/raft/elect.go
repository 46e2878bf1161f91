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

// quickElection starts Raft elections without waiting for the election timeout. It is used at
// startup, and when the leader's process has ended.
//
// The voters take turns to campaign, one per tick, so they rarely split the vote. If a voter loses
// because its log is too old, the next one soon tries. A needless campaign is harmless, because
// voters that hear from a leader refuse the pre-vote.
type quickElection struct {
	// left is the number of ticks until the quick election ends.
	left int
	// turn counts the ticks since the quick election began, or since another voter campaigned.
	turn int
	// The voters take turns to start an election, and rank is this node's place in that order. The
	// node campaigns when turn%candidates equals rank.
	rank       int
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

// PeerGone notifies the engine that a voter's process has ended, as shown by a refused connection.
// If that voter was the leader, an election starts without waiting for the timeout.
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

// electSoon schedules a campaign that does not wait for the election timeout. The voters take turns
// to campaign. The argument is the id of a dead voter, which gets no turn, or -1.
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

// yield delays this node's election when another voter has started one, so that they do not depose
// each other.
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

// campaignAlone is called if this node is the only voter. It starts an election unless the node
// already leads. Even a sole voter can lose the leadership, through a message from a node whose
// list of voters is outdated.
func (e *eventLoop) campaignAlone() error {
	if s := e.node.BasicStatus(); s.RaftState == etcd.StateLeader {
		return nil
	}
	return e.node.Campaign()
}

// campaign starts an election, unless a leader is known, this node is already a candidate, or this
// node may not lead.
func (e *eventLoop) campaign() {
	s := e.node.BasicStatus()
	if e.join != nil || e.awaitsLog() || e.voters.Find(e.o.NodeID) == nil || s.Lead != 0 ||
		s.RaftState == etcd.StateLeader || s.RaftState == etcd.StateCandidate {
		return
	}
	if err := e.node.Campaign(); err != nil {
		e.o.Logger.Debug("cannot start an election", "error", err)
	}
}

// peerUp tells the engine that a connection to a voter has been opened. This node may be asking the
// voters for their epochs, or for pre-votes. If so, it asks again at once, because that voter has
// missed the earlier request.
func (e *Engine) peerUp(id int32) {
	e.enqueue(func(loop *eventLoop) error {
		// This node may have rejected that voter as a leader because of its log. Forget the
		// rejection, because the voter may have restarted with the correct log.
		delete(loop.guard.refused, id)
		if loop.asking() {
			return loop.askEpochs()
		}
		if loop.quick.left > 0 && loop.quick.rank == 0 {
			loop.campaign()
		}
		return nil
	})
}

// reportRemoval tells the engine that, according to the voter with the given id, this node was
// removed from the quorum. That voter has committed the removal at the given offset. The report is
// ignored if the local log shows that this node was added again later.
func (e *Engine) reportRemoval(id int32, offset int64) {
	e.enqueue(func(loop *eventLoop) error {
		if loop.voters.Has(e.o.NodeID, e.o.DirectoryID) && offset < loop.committedEnd() {
			// Another voter says that this node was removed from the quorum at the given offset.
			// But the local log is committed beyond that offset, and still lists this node as a
			// voter. So the other voter has an unrelated log, for example because it was formatted
			// as a separate quorum. Ignore its report.
			return nil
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
		e.o.Problems.Set(health.QuorumDegraded, leftOut,
			"the other voters do not count it as a voter since its disk was replaced or the quorum was recovered, "+
				"so it follows as an observer; if it is not added by itself, remove the old voter and add this one")
	}
	if e.join != nil && e.voters.Version == 0 {
		e.o.Logger.Warn("the other voters do not count this node as a voter; it follows as an observer",
			"by", by, "directory_id", ident.UUID(e.o.DirectoryID).String(),
			"action",
			"after gregor recover it is added again by itself; if its disk was replaced, remove the old voter and add this one (kafka-metadata-quorum remove-controller, add-controller)")
	} else if e.join != nil {
		e.o.Logger.Warn(
			"the other voters know this node with another directory id, since its disk was replaced: remove the old voter and add this one (kafka-metadata-quorum remove-controller, add-controller); until then it follows as an observer",
			"by", by, "directory_id", ident.UUID(e.o.DirectoryID).String())
	} else {
		e.o.Logger.Info("this node is no longer a voter; it follows as an observer", "by", by, "epoch", e.quorum.LeaderEpoch)
	}
	if e.o.Removed != nil {
		e.o.Removed()
	}
}

// leadAgain starts an election so that this node regains the leadership that it has just lost. The
// node had to step down because another voter raised the epoch. A voter raises the epoch when it
// rejoins after it might have lost its log (see joining).
//
// The remaining voters still take this node for the leader, so they would ignore an ordinary vote
// request. The node therefore campaigns as in a leadership transfer, for which voters vote at once.
func (e *eventLoop) leadAgain() {
	e.o.Logger.Info("a voter joins: starting an election", "epoch", e.node.BasicStatus().GetTerm())
	_ = e.node.Step(&pb.Message{Type: new(pb.MsgTimeoutNow), From: new(raftID(e.o.NodeID)), To: new(raftID(e.o.NodeID))})
}

// tick advances the voter's timers by a tenth of the election timeout.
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
		// This node is not in its own list of voters, because it is being added or removed. It must
		// not campaign, so the Raft library gets no ticks. Count here how long the leader has been
		// silent:
		//
		//   - After one election timeout, forget the leader, because a candidate may need this
		//     node's vote.
		//   - After three timeouts, check whether this node was removed and must become an
		//     observer. If it were being added, the leader would not be silent.
		//
		// A shorter wait could block an election. Suppose that a candidate needs the vote of this
		// node, which is still an observer. The first vote request only switches this node to voter
		// mode, and gets no answer. This node must still be in voter mode when the candidate asks
		// again, up to two timeouts later.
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
			// The leader has been silent for an election timeout, so tell the Raft library to
			// forget the leader. The library cannot notice the timeout, because it gets no ticks
			// here. Ticks would make it start an election, which this node must not do yet.
			return e.node.ForgetLeader()
		}
		return nil
	}
	e.node.Tick()
	e.tickQuickElection()
	e.offerAgain()
	return nil
}

// Resign implements journal.Journal. It transfers the leadership to another voter, and waits for
// the new leader. In a simulation (see Stepped) it does not wait.
func (e *Engine) Resign(ctx context.Context) error {
	began := false
	if err := e.do(ctx, func(loop *eventLoop) error { began = loop.transfer(); return nil }); err != nil || !began || e.isStepped() {
		return err
	}
	return e.await(ctx, func() bool { return e.shared.status.Leader != e.o.NodeID && e.shared.status.Leader >= 0 })
}

// transfer starts a leadership transfer to the active voter with the longest log. It returns false
// if this node does not lead, or if no other voter is active.
func (e *eventLoop) transfer() bool {
	if !e.isLeader {
		return false
	}
	best, match := uint64(0), uint64(0)
	e.node.WithProgress(func(id uint64, _ etcd.ProgressType, p tracker.Progress) {
		// The Raft library clears RecentActive once per election timeout. For a voter that runs
		// Apache Kafka, the flag stays clear until the voter's next fetch. So such a voter also
		// counts as active if its last fetch was recent.
		a := e.apacheVoter(nodeID(id))
		if active := p.RecentActive ||
			a != nil && a.follows(e.quorum.LeaderEpoch); id != raftID(e.o.NodeID) && active && (best == 0 || p.Match > match) {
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

// await blocks until the condition holds, ctx ends or the engine stops. It evaluates the condition
// under shared.mu, at first and after each notify.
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
