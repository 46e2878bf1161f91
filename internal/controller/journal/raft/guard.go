package raft

import (
	"fmt"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"

	pb "go.etcd.io/raft/v3/raftpb"
)

// guard keeps a voter from following a leader whose metadata log lacks or contradicts committed
// batches, for example after a restore from a backup. It filters the messages for the Raft library,
// which would follow any leader. Batches are compared by their metalog.BatchID.
//
// If a leader's message contradicts the local log, the guard refuses the leader and drops all its
// messages of that epoch. The voter then does not change its log, acknowledge entries, or report
// that leader to the handler. To Raft this looks like a broken link, which is always safe.
//
// If only the leader has the wrong log, it loses its majority and the other voters elect a new
// leader. If this voter is in the minority, its pre-votes fail without disturbing the majority.
type guard struct {
	// seen is the newest batch of metadata records that is known to be committed. The local log may
	// lack this batch while the voter catches up after a data loss.
	seen journal.Mark
	// committed is the end offset of the records that were known to be committed at startup. It can
	// be ahead of the Raft library, whose commit index restarts at the snapshot.
	committed int64
	// uncertain is normally 0. If the node started without knowing how much of its log was
	// committed, this field is the log end offset at startup. Any record below that offset might
	// have been committed, so the log is backed up before a leader overwrites such a record.
	uncertain int64
	aside     asideCopier
	ticks     int // ticks counts the ticks since the engine started.

	leader        followedLeader
	handlerLeader int32 // handlerLeader is the leader last passed to Handler.Follow.
	// leaderCommitted is the highest high watermark that a valid leader has reported, or -1.
	leaderCommitted int64
	refused         map[int32]*refusedLeader
	reports         map[int32]voterReport

	// After startup, this node refuses to vote for a candidate that lacks batches which other nodes
	// report as committed. allHeardTicks counts the ticks since all voters have been heard from.
	// When it reaches deferTicks, the node drops this restriction.
	allHeardTicks int

	// outsiderTerm suppresses repeated warnings about the leader of a separate quorum. It is that
	// leader's term at the time of the last warning; see isOutsider.
	outsiderTerm uint64
	// outsiderUntil is the tick at which a health warning expires. The warning says that this node
	// receives heartbeats from the leader of a separate quorum.
	outsiderUntil int
}

// followedLeader stores what a follower has learned about the leader of one epoch.
type followedLeader struct {
	term uint64
	// confirmed is true once the leader has shown that it has every batch that this node knows to
	// be committed.
	confirmed bool
	// committed is the leader's high watermark, or -1 if it is unknown.
	committed int64
	// ownEpoch is true if the leader has reported that its high watermark covers a batch of its own
	// epoch.
	ownEpoch bool
}

type refusedLeader struct {
	term   uint64
	why    string
	silent int // silent counts the ticks since the leader's last message.
	ticks  int // ticks counts the ticks since the leader was refused.
}

const (
	// refusalTicks is how long a leader stays refused after its last message.
	refusalTicks = 2 * electionTicks
	// reminderTicks is the interval between repeated warnings about a refused or missing leader.
	reminderTicks = 30 * electionTicks
	// deferTicks limits an extra check in elections after a restart. During this time, a candidate
	// gets this node's vote only if it has all records that other nodes report as committed.
	deferTicks = 5 * electionTicks
)

// openGuard initializes e.guard, which keeps this voter from following a leader that lacks
// committed batches. It determines which batches are known to be committed at startup.
func (e *eventLoop) openGuard() error {
	l, seen := e.log, e.o.Seen
	if len(e.voters.Voters) == 1 && e.voters.Find(e.o.NodeID) != nil && l.Lacks(seen) {
		return fmt.Errorf(
			"%w: %s ends at offset %d, and does not have the record at offset %d of epoch %d. This node is the only voter, and has changed nothing. "+
				"Put the newest copy of that directory back. If it is gone, run gregor recover --config FILE, with --from for the log directories of other nodes",
			ErrOlderLog, e.dir, l.EndOffset(), seen.Offset, seen.Epoch)
	}
	e.guard = guard{
		seen: seen, committed: l.ProvenEnd(seen), handlerLeader: -1, leaderCommitted: -1,
		refused: map[int32]*refusedLeader{}, reports: map[int32]voterReport{},
	}
	// e.guard.seen identifies the newest batch that this node is known to have applied. It is saved
	// in the background, so it may refer to a log that `gregor recover` has since replaced. Clear
	// it in that case, or voters whose old logs differed would reject each other.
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

// committedEnd returns the end offset of the part of the local log that is known to be committed.
func (e *eventLoop) committedEnd() int64 { return max(e.guard.committed, e.log.OffsetAfter(e.applied)) }

// requiredEnd returns the end offset of the batches that this node knows to be committed. The log
// of every valid leader reaches that offset.
func (e *eventLoop) requiredEnd() int64 {
	if e.guard.seen.IsZero() {
		return e.committedEnd()
	}
	return max(e.committedEnd(), e.guard.seen.Offset+1)
}

// reportedEnd returns the highest committed end offset that another voter has reported. This node
// does not vote for a candidate whose log ends before that offset. Raft's own check is not enough:
// it compares the candidate with the local log, which may come from an old backup.
//
// The result is 0 once this node has had a leader, or deferTicks after startup. Otherwise a single
// voter with a wrong log could block elections forever.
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

// contradicts reports whether b, a batch in another node's log, conflicts with the local log, or
// with the newest batch that this node knows to be committed.
func (e *eventLoop) contradicts(b metalog.BatchID) bool {
	return e.log.Contradicts(b, e.committedEnd()) || !e.guard.seen.IsZero() && metalog.IDOfMark(e.guard.seen).Excludes(b)
}

// senderContradicts checks the batch that another voter reports as committed in r. It returns true
// if that batch conflicts with the local log, or with the newest batch that this node knows to be
// committed.
func (e *eventLoop) senderContradicts(r *Report) bool {
	return r != nil && !r.Committed.IsZero() && e.contradicts(metalog.IDOfMark(r.Committed))
}

// admits reports whether a message may be passed to Raft. The Offsets argument translates the
// message's Raft indexes to log offsets, with -1 for an unknown offset.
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
		// While this node's log may lack committed batches, it must not become a candidate. So drop
		// the responses that grant it a pre-vote.
		return m.GetReject() || e.asking() || !e.awaitsLog() && e.witnessesAllow(e.log.LastEpoch(), e.log.EndOffset()), nil
	case pb.MsgTimeoutNow:
		return !e.isRefused(m) && !e.awaitsLog(), nil
	}
	return true, nil
}

// isOutsider reports whether a message comes from a separate quorum and must be dropped. Otherwise
// Raft would answer with this node's epoch, which makes the other quorum elect a leader in the next
// epoch. The leaders of the two quorums would then depose each other forever.
//
// An unknown sender is normally accepted, because it may be a new voter that this node has not
// heard of yet. It counts as an outsider only in two cases:
//   - This node is the leader and the only voter.
//   - The sender's epoch dates from before `gregor recover` rebuilt this log.
func (e *eventLoop) isOutsider(m *pb.Message) bool {
	from := nodeID(m.GetFrom())
	if e.voters.Find(from) != nil {
		return false
	}
	if m.GetTerm()+metalog.RecoveryEpochGap <= uint64(e.log.Snapshot().Epoch) {
		// The sender's epoch dates from before `gregor recover`. The response tells the sender that
		// it is not a voter, in MessageResponse.VotersOffset.
		return true
	}
	if !e.isOnlyVoter() || !e.isLeader {
		return false
	}
	if m.GetType() == pb.MsgHeartbeat {
		e.guard.outsiderUntil = e.guard.ticks + refusalTicks
	}
	if m.GetType() == pb.MsgHeartbeat && m.GetTerm() != e.guard.outsiderTerm {
		e.guard.outsiderTerm = m.GetTerm()
		e.o.Logger.Warn(
			"another node leads a quorum that counts this node as a voter, but this node is the only voter of its own metadata log",
			"leader", from,
			"epoch", m.GetTerm(), "directory", e.dir,
			"action",
			"if this node was formatted, restored or given another controller.quorum.voters by mistake, stop it and put its directories and properties back")
	}
	return true
}

// isRefused reports whether a message comes from a leader that this voter ignores, because the
// leader's log lacks or contradicts committed batches.
func (e *eventLoop) isRefused(m *pb.Message) bool {
	r := e.guard.refused[nodeID(m.GetFrom())]
	if r == nil || r.term != m.GetTerm() {
		return false
	}
	r.silent = 0
	return true
}

// admitsLeader reports whether an append, heartbeat or snapshot message may be passed to Raft. If
// the message shows that the sender's log lacks or contradicts committed batches, this node refuses
// to follow the sender.
func (e *eventLoop) admitsLeader(m *pb.Message, at Offsets) (bool, error) {
	if e.isRefused(m) {
		return false, nil
	}
	if m.GetTerm() < e.node.BasicStatus().GetTerm() {
		// The sender is a deposed leader, which may legitimately lack committed batches. Its
		// message is harmless, because Raft only replies with the current epoch.
		return true, nil
	}
	// The Raft library assumes two things:
	//   - A leader has every committed batch. So the library lets it overwrite any entry above the
	//     commit index, which after a restart is only the snapshot's index.
	//   - Logs with the same term at one position are equal up to there.
	//
	// A leader elected by restored or reformatted voters breaks both assumptions. It could erase
	// the last copy of committed records, or append to a log that differs from its own.
	//
	// So before Raft sees the message, check every batch that it mentions: the batches that the
	// sender reports as committed, the batch before the entries, and each entry.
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
	// Check whether the sender's log and the local log agree up to last.End, the end of the batch
	// that the message refers to. They do in two cases:
	//   - The local log has a batch with the same end offset and epoch.
	//   - The batch is in the range that this node knows to be committed. The checks above have
	//     found no conflict in that range.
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
	// A leader may overwrite the uncommitted tail of this log. But this node cannot tell whether
	// the records below guard.uncertain were committed, so it backs up the log before they are
	// overwritten. If the backup fails, drop the message; the leader resends it.
	if matches && replaced >= 0 && e.log.HasRecords(replaced, e.guard.uncertain) &&
		!e.setAside("a leader replaces records that may have been committed") {
		return false, nil
	}
	if m.GetType() == pb.MsgHeartbeat && at.Report == nil {
		// A heartbeat that stands for a request of an Apache Kafka leader describes no batch.
		matches = false
	}
	e.noteLeader(m, at, matches && last.End >= e.requiredEnd())
	return true, nil
}

// refuse makes this voter ignore the sender of m as the leader of m's epoch.
func (e *eventLoop) refuse(m *pb.Message, why string) error {
	id := nodeID(m.GetFrom())
	if e.guard.refused[id] == nil && len(e.guard.refused) >= maxUnlisted+len(e.voters.Voters) {
		return nil // Bound the map, because a sender can claim any node id.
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
	e.o.Logger.Warn("the leader has an older or another metadata log; this voter keeps its own, and takes no part",
		"leader", id, "epoch", r.term,
		"cause", r.why, "directory", e.dir, "action", e.o.withResetAdvice(otherHistoryAction))
}

// tickGuard reviews the leaders that this voter refuses to follow. It forgets those that have
// stopped sending messages, and periodically repeats the warning about the others.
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

// noteLeader records the leader's term and high watermark from an accepted message. The last
// argument says whether the message proves that the leader has all batches known to be committed.
func (e *eventLoop) noteLeader(m *pb.Message, at Offsets, confirms bool) {
	l := &e.guard.leader
	if m.GetTerm() != l.term {
		*l = followedLeader{term: m.GetTerm(), committed: -1}
	}
	l.confirmed = l.confirmed || confirms
	if confirms {
		delete(e.guard.refused, nodeID(m.GetFrom()))
	}
	if at.Report != nil && at.Report.HighWatermark > l.committed {
		l.committed, l.ownEpoch = at.Report.HighWatermark, true
	}
}

// visibleLeader returns the leader to report to the handler and in Status, or -1. It hides a leader
// that has not yet shown that it has all committed batches, because a broker must not register with
// a controller whose metadata is wrong.
func (e *eventLoop) visibleLeader() int32 {
	l := e.guard.leader
	if e.isLeader || e.requiredEnd() == 0 || l.confirmed && l.term == uint64(e.quorum.LeaderEpoch) {
		return e.leader
	}
	return -1
}

// leaderCommitted updates and returns the highest high watermark that a valid leader has reported.
// A value counts only once the leader has committed a batch of its own epoch.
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

// publishLeader updates the handler and the status after a message from the leader. The message may
// have shown that the leader has all committed batches, or raised its high watermark. The Raft
// library does not always produce a Ready in these cases, so the usual update would be missed.
func (e *eventLoop) publishLeader() {
	if !e.isLeader && e.visibleLeader() != e.guard.handlerLeader {
		e.revokeLead()
	} else if e.leaderCommitted() != e.shared.status.LeaderCommitted {
		e.setStatus()
	}
}

// admitsCandidate reports whether a request for a vote or pre-vote may be passed to Raft. It drops
// a request that Raft might grant although the candidate lacks committed batches.
func (e *eventLoop) admitsCandidate(m *pb.Message, at Offsets) (bool, error) {
	epoch := int32(m.GetLogTerm())
	behind := epoch < e.log.LastEpoch() || epoch == e.log.LastEpoch() && at.End >= 0 && at.End < e.log.EndOffset()
	// Raft compares the candidate's log only with the local log. That is not enough if this voter
	// has lost records that it acknowledged. So mayVoteFor also checks that the candidate has the
	// batches that this node remembers as committed, or that other nodes report as committed. Two
	// cases need no such check:
	//   - The candidate's log is behind the local log, so Raft rejects the request.
	//   - This voter is still joining the quorum, so mayHandle drops the request.
	if behind || e.join != nil || e.mayVoteFor(m, at) {
		return true, nil
	}
	if m.GetType() != pb.MsgPreVote || epoch > 0 {
		return false, nil
	}
	// A pre-vote with an empty log may come from a joining voter that asks for the current epoch.
	// Reject it explicitly, so that the sender learns the epoch.
	term := max(e.node.BasicStatus().GetTerm(), 1)
	return false, e.sendOne(&pb.Message{Type: new(pb.MsgPreVoteResp), From: m.To, To: m.From, Term: &term, Reject: new(true)})
}

// mayVoteFor reports whether this node may vote for the sender of m. It may not if the sender's log
// lacks or contradicts a batch that is known to be committed.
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

// admitsSnapshot reports whether a leader's snapshot may replace the local log. If the log might
// contain committed records that the snapshot lacks, admitsSnapshot first makes a backup of the
// log. It returns false if the backup fails.
func (e *eventLoop) admitsSnapshot(c metalog.Checkpoint) bool {
	switch {
	case e.log.IsRecovered(c):
		return e.setAside(asideForRecovery)
	case c.Epoch != e.log.LastEpoch() && e.log.HasRecords(e.committedEnd(), e.guard.uncertain):
		return e.setAside("a leader's snapshot replaces records that may have been committed")
	}
	return true
}

// setAside makes sure that a backup copy of the current metadata log exists, and reports whether it
// succeeded.
func (e *eventLoop) setAside(why string) bool {
	if !e.guard.aside.ensure(&e.o, e.log, why) {
		return false
	}
	e.guard.uncertain = 0
	return true
}
