package raft

import (
	"fmt"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"

	pb "go.etcd.io/raft/v3/raftpb"
)

// guard keeps a voter from following a leader with another history, see history.go. It filters the messages for the Raft library,
// which would follow any leader.
//
// A leader whose message contradicts this log is refused: all its messages of that epoch are dropped, so this voter neither changes
// its log, nor acknowledges, nor names that leader to the node. To Raft that is a broken link, which is always safe. If the refused
// leader is the only wrong node, it loses its majority and the others elect a new one. If this voter is in the minority, its
// pre-votes disturb nobody.
type guard struct {
	seen      journal.Mark // the newest batch with records that is known to be committed; the log of a joining voter may lack it
	committed int64        // the log is known to be committed before this offset, also if Raft does not know it yet
	// uncertain is the end of the log at the start, if nothing tells how much of that is committed; otherwise 0. Records before it
	// are set aside before they are replaced.
	uncertain int64
	aside     asideCopier
	ticks     int // since the start

	leader          followedLeader
	handlerLeader   int32 // the leader that the handler knows
	leaderCommitted int64 // Status.LeaderCommitted
	refused         map[int32]*refusedLeader
	reports         map[int32]voterReport

	allHeardTicks int // for which no voter has been silent, see witness.go

	outsiderTerm  uint64 // of the last leader of another quorum that a warning has named
	outsiderUntil int    // the tick until which that leader counts as running
}

// followedLeader is what is known about the leader of one epoch.
type followedLeader struct {
	term      uint64
	confirmed bool  // it has shown that it has all that this node knows to be committed
	committed int64 // its high watermark, or -1
	ownEpoch  bool  // it has said that this includes a batch of its own epoch
	idle      int   // heartbeats since its last append
}

type refusedLeader struct {
	term   uint64
	why    string
	silent int // ticks since its last message
	ticks  int // since it was refused
}

const (
	// refusalTicks is how long a refusal outlasts the messages of its leader.
	refusalTicks = 2 * electionTicks
	// reminderTicks is the time between two warnings about the same thing.
	reminderTicks = 30 * electionTicks
	// deferTicks is how long after its start a voter defers to others that know more to be committed.
	deferTicks = 5 * electionTicks
	// idleHeartbeats shows that a leader of an older version has nothing to send. It answers the response to a heartbeat with an
	// append otherwise.
	idleHeartbeats = 3
)

// openGuard finds out what is known to be committed at the start.
func (e *eventLoop) openGuard() error {
	l, seen := e.log, e.o.Seen
	if len(e.voters.Voters) == 1 && e.voters.Find(e.o.NodeID) != nil && l.Lacks(seen) {
		return fmt.Errorf("%w: %s ends at offset %d, and does not have the record at offset %d of epoch %d. This node is the only voter, and has changed nothing. "+
			"Put the newest copy of that directory back. If it is gone, run gregor recover --config FILE, with --from for the log directories of other nodes",
			ErrOlderLog, e.dir, l.EndOffset(), seen.Offset, seen.Epoch)
	}
	e.guard = guard{
		seen: seen, committed: l.ProvenEnd(seen), handlerLeader: -1, leaderCommitted: -1,
		refused: map[int32]*refusedLeader{}, reports: map[int32]voterReport{},
	}
	// Seen is stored in the background, so after a recovery it may still name a batch of a history that the recovery has replaced.
	// Voters that came from different histories would refuse each other for that.
	if seen.Offset < l.Snapshot().End && int64(l.Snapshot().Epoch)-int64(seen.Epoch) >= metalog.RecoveryEpochGap {
		e.guard.seen = journal.Mark{}
	}
	if e.quorum.Observer {
		e.guard.committed = l.EndOffset()
	} else if seen.IsZero() {
		e.guard.uncertain = l.EndOffset()
	}
	return nil
}

// committedEnd returns the offset before which this log is known to be committed.
func (e *eventLoop) committedEnd() int64 { return max(e.guard.committed, e.log.OffsetAfter(e.applied)) }

// requiredEnd returns the offset that the log of every leader must reach.
func (e *eventLoop) requiredEnd() int64 {
	if e.guard.seen.IsZero() {
		return e.committedEnd()
	}
	return max(e.committedEnd(), e.guard.seen.Offset+1)
}

// reportedEnd returns the offset up to which other voters know the log to be committed, for a while after the start; otherwise 0.
//
// Among voters that forget nothing, no candidate with a shorter log can win. But this voter may have been restored from an old copy,
// and then it could elect one. So it gives the voter with the records time to win. That time is limited, because the other voter may
// be the wrong one, and must not keep the rest from electing a leader.
func (e *eventLoop) reportedEnd() (end int64) {
	if e.guard.ticks >= deferTicks || e.guard.leaderCommitted >= 0 {
		return 0
	}
	for _, r := range e.guard.reports {
		if !r.committed.IsZero() && !e.contradicts(metalog.IDOfMark(r.committed)) {
			end = max(end, r.committed.Offset+1)
		}
	}
	return end
}

// contradicts reports whether a batch of another voter belongs to another history.
func (e *eventLoop) contradicts(b metalog.BatchID) bool {
	return e.log.Contradicts(b, e.committedEnd()) || !e.guard.seen.IsZero() && metalog.IDOfMark(e.guard.seen).Excludes(b)
}

// senderContradicts reports whether the sender of a report knows a batch to be committed that belongs to another history.
func (e *eventLoop) senderContradicts(r *Report) bool {
	return r != nil && !r.Committed.IsZero() && e.contradicts(metalog.IDOfMark(r.Committed))
}

// admits reports whether a message may go on to Raft. A position in at is -1 if it is not known.
func (e *eventLoop) admits(m *pb.Message, at Offsets) (bool, error) {
	if e.isOutsider(m) {
		return false, nil
	}
	e.noteReport(m, at.Report)
	switch m.GetType() {
	case pb.MsgApp, pb.MsgHeartbeat, pb.MsgSnap:
		return e.admitsLeader(m, at)
	case pb.MsgVote, pb.MsgPreVote:
		return e.admitsCandidate(m, at)
	case pb.MsgPreVoteResp:
		return m.GetReject() || e.asking() || !e.awaitsLog() && e.witnessesAllow(e.log.LastEpoch(), e.log.EndOffset()), nil
	case pb.MsgTimeoutNow:
		return !e.isRefused(m) && !e.awaitsLog(), nil
	}
	return true, nil
}

// isOutsider reports whether a message comes from a node that is no voter here, and cannot be one by a change that this node lacks:
// this node leads alone, or has a recovered log and the sender one from before. Raft would answer with its epoch. Voters that count
// this node as one of theirs would then elect a leader in the next epoch, and the two sides would depose each other without end.
func (e *eventLoop) isOutsider(m *pb.Message) bool {
	from := nodeID(m.GetFrom())
	if e.voters.Find(from) != nil {
		return false
	}
	if m.GetTerm()+metalog.RecoveryEpochGap <= uint64(e.log.Snapshot().Epoch) {
		return true // the response to its request tells it that it is not a voter
	}
	if !e.isOnlyVoter() || !e.isLeader {
		return false
	}
	if m.GetType() == pb.MsgHeartbeat {
		e.guard.outsiderUntil = e.guard.ticks + refusalTicks
	}
	if m.GetType() == pb.MsgHeartbeat && m.GetTerm() != e.guard.outsiderTerm {
		e.guard.outsiderTerm = m.GetTerm()
		e.o.Logger.Warn("another node leads a quorum that counts this node as a voter, but this node is the only voter of its own metadata log", "leader", from,
			"epoch", m.GetTerm(), "directory", e.dir,
			"action", "if this node was formatted, restored or given another controller.quorum.voters by mistake, stop it and put its directories and properties back")
	}
	return true
}

// isRefused reports whether a message comes from a refused leader.
func (e *eventLoop) isRefused(m *pb.Message) bool {
	r := e.guard.refused[nodeID(m.GetFrom())]
	if r == nil || r.term != m.GetTerm() {
		return false
	}
	r.silent = 0
	return true
}

func (e *eventLoop) admitsLeader(m *pb.Message, at Offsets) (bool, error) {
	if e.isRefused(m) {
		return false, nil
	}
	if m.GetTerm() < e.node.BasicStatus().GetTerm() {
		return true, nil // a deposed leader may lack what is committed, and Raft only tells it the epoch
	}
	if r := at.Report; r != nil && !r.Lacks.IsZero() && r.Lacks == e.guard.seen {
		return false, e.refuse(m, lacksMark(r.Lacks))
	}
	if e.senderContradicts(at.Report) {
		return false, e.refuse(m, differsAt(metalog.IDOfMark(at.Report.Committed)))
	}
	last := subject(m, at)
	if e.contradicts(last) {
		return false, e.refuse(m, differsAt(last))
	}
	// A batch of the leader that is at or before the committed end and contradicts nothing is in this log. One after it must match.
	_, matches := e.matching(last.End, last.Epoch)
	matches = matches || last.End <= e.requiredEnd()
	replaced := int64(-1)
	for _, entry := range m.GetEntries() {
		b, err := batchOf(entry)
		if err != nil {
			return false, err
		}
		last = metalog.IDOfBatch(b)
		if e.contradicts(last) {
			return false, e.refuse(m, differsAt(last))
		}
		if replaced < 0 && last.Start < e.log.EndOffset() && e.log.IDAt(last.End).Excludes(last) {
			replaced = last.Start
		}
	}
	if matches && replaced >= 0 && e.log.HasRecords(replaced, e.guard.uncertain) && !e.setAside("a leader replaces records that may have been committed") {
		return false, nil
	}
	if m.GetType() == pb.MsgHeartbeat && at.Report == nil {
		last.End, matches = at.Commit, at.Commit <= e.log.EndOffset() // an older version tells no more
	}
	e.noteLeader(m, at, matches && last.End >= e.requiredEnd())
	return true, nil
}

// refuse makes this voter ignore the leader that has sent a message.
func (e *eventLoop) refuse(m *pb.Message, why string) error {
	id := nodeID(m.GetFrom())
	if e.guard.refused[id] == nil && len(e.guard.refused) >= maxUnlisted+len(e.voters.Voters) {
		return nil // anybody can claim any id
	}
	r := &refusedLeader{term: m.GetTerm(), why: why}
	e.guard.refused[id] = r
	e.warnOfRefusal(id, r)
	if e.guard.leader.term == r.term {
		e.guard.leader = followedLeader{}
	}
	if e.node.BasicStatus().Lead != m.GetFrom() {
		return nil
	}
	e.dropFetch()
	return e.node.ForgetLeader()
}

func (e *eventLoop) warnOfRefusal(id int32, r *refusedLeader) {
	e.o.Logger.Warn("the leader has an older or another metadata log; this voter keeps its own, and takes no part", "leader", id, "epoch", r.term,
		"cause", r.why, "directory", e.dir, "action", e.o.withResetAdvice(otherHistoryAction))
}

// tickGuard ends refusals whose leaders are gone, and repeats the warning for the others.
func (e *eventLoop) tickGuard() {
	e.guard.ticks++
	e.guard.aside.tick()
	e.tickWitnesses()
	for id, r := range e.guard.refused {
		r.silent++
		r.ticks++
		if r.silent > refusalTicks {
			delete(e.guard.refused, id)
		} else if r.ticks%reminderTicks == 0 {
			e.warnOfRefusal(id, r)
		}
	}
}

// noteLeader keeps what an admitted message says about its leader.
func (e *eventLoop) noteLeader(m *pb.Message, at Offsets, confirms bool) {
	l := &e.guard.leader
	if m.GetTerm() != l.term {
		*l = followedLeader{term: m.GetTerm(), committed: -1}
	}
	l.confirmed = l.confirmed || confirms
	if confirms {
		delete(e.guard.refused, nodeID(m.GetFrom()))
	}
	switch {
	case at.Report != nil:
		if at.Report.HighWatermark > l.committed {
			l.committed, l.ownEpoch = at.Report.HighWatermark, true
		}
	case m.GetType() == pb.MsgHeartbeat:
		// Raft limits the commit index in a heartbeat to what the follower has.
		l.idle++
		if l.idle >= idleHeartbeats {
			l.committed = max(l.committed, at.Commit)
		}
	default:
		l.committed, l.idle = max(l.committed, at.Commit), 0
	}
}

// visibleLeader returns the leader for the handler and the status. A broker must not register with a leader of another history.
func (e *eventLoop) visibleLeader() int32 {
	l := e.guard.leader
	if e.isLeader || e.requiredEnd() == 0 || l.confirmed && l.term == uint64(e.quorum.LeaderEpoch) {
		return e.leader
	}
	return -1
}

// leaderCommitted returns Status.LeaderCommitted.
func (e *eventLoop) leaderCommitted() int64 {
	end, ownEpoch := e.log.OffsetAfter(e.applied), false
	l := e.guard.leader
	if !e.isLeader {
		if !l.confirmed || l.term != uint64(e.quorum.LeaderEpoch) {
			return e.guard.leaderCommitted
		}
		end, ownEpoch = l.committed, l.ownEpoch
	}
	if ownEpoch || end > 0 && end >= e.log.Snapshot().End && e.log.IDAt(end).Epoch == e.quorum.LeaderEpoch {
		e.guard.leaderCommitted = max(e.guard.leaderCommitted, end)
	}
	return e.guard.leaderCommitted
}

// publishLeader publishes what messages have shown about the leader although they gave Raft no work.
func (e *eventLoop) publishLeader() {
	if !e.isLeader && e.visibleLeader() != e.guard.handlerLeader {
		e.revokeLead()
	} else if e.leaderCommitted() != e.shared.status.LeaderCommitted {
		e.setStatus()
	}
}

// admitsCandidate drops the request of a candidate that Raft might vote for, although it lacks what is committed.
func (e *eventLoop) admitsCandidate(m *pb.Message, at Offsets) (bool, error) {
	epoch := int32(m.GetLogTerm())
	behind := epoch < e.log.LastEpoch() || epoch == e.log.LastEpoch() && at.End >= 0 && at.End < e.log.EndOffset()
	if behind || e.join != nil || e.mayVoteFor(m, at) {
		return true, nil
	}
	if m.GetType() != pb.MsgPreVote || epoch > 0 {
		return false, nil
	}
	// It may be a joining voter that asks for the epoch.
	term := max(e.node.BasicStatus().GetTerm(), 1)
	return false, e.sendOne(&pb.Message{Type: new(pb.MsgPreVoteResp), From: m.To, To: m.From, Term: &term, Reject: new(true)})
}

// mayVoteFor reports whether a candidate can have all that this node knows to be committed.
func (e *eventLoop) mayVoteFor(m *pb.Message, at Offsets) bool {
	switch {
	case m.GetLogTerm() == 0 && e.awaitsLog():
		return false
	case at.End >= 0 && at.End < max(e.requiredEnd(), e.reportedEnd()):
		return false
	case !e.witnessesAllow(int32(m.GetLogTerm()), at.End):
		return false
	}
	return e.guard.refused[nodeID(m.GetFrom())] == nil && !e.contradicts(subject(m, at)) && !e.senderContradicts(at.Report)
}

// admitsSnapshot sets the log aside if a leader's snapshot that is about to replace it may not contain all its committed records. It
// reports false if that has failed.
func (e *eventLoop) admitsSnapshot(c metalog.Checkpoint) bool {
	switch {
	case e.log.IsRecovered(c):
		return e.setAside(asideForRecovery)
	case c.Epoch != e.log.LastEpoch() && e.log.HasRecords(e.committedEnd(), e.guard.uncertain):
		return e.setAside("a leader's snapshot replaces records that may have been committed")
	}
	return true
}

// setAside reports whether there is a copy of the log as it is now.
func (e *eventLoop) setAside(why string) bool {
	if !e.guard.aside.ensure(&e.o, e.log, why) {
		return false
	}
	e.guard.uncertain = 0
	return true
}
