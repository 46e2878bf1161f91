package raft

import (
	"slices"
	"time"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
)

// A voter that was restored from a backup has lost entries that it had acknowledged, and cannot
// detect the loss. In a quorum of three, it forms a majority with a lagging voter. While the third
// voter is down, these two would elect a leader that lacks committed records.
//
// Brokers help to prevent this. While a broker knows no Raft leader, it keeps reporting its newest
// committed batch to the controllers. The broker is then called a witness. From its start until it
// first has a leader, a voter votes only for a candidate that has the batches of all witnesses. If
// no voter has lost entries, this rule blocks no election, because Raft then elects only a voter
// that has all committed batches anyway.
//
// A voter that lacks a witness's batch does not vote for itself either. It still requests
// pre-votes, because the responses tell it if it was removed from the quorum, or if the metadata
// was recovered.
//
// Blocking an election helps only while an absent voter may still bring the missing batch. The
// batch may never come, for example if the witness is left over from an earlier cluster with the
// same id. So witnesses are ignored once all voters have been present for deferTicks without
// electing a leader. An ignored witness still refuses to follow a leader that lacks its batch.

// Witness is another node of this cluster that has contacted this voter within the last few
// seconds. It reports a batch that it knows to be committed. A restarted voter avoids electing a
// candidate that lacks this batch.
type Witness struct {
	NodeID int32
	Seen   journal.Mark // Seen is a batch that the node knows to be committed, or zero.
}

// witnessWait returns how long a starting voter waits for witnesses while another voter is absent.
// A node that knows no Raft leader tries to connect at least every half second. With TLS and SCRAM,
// its Hello arrives eight round trips later. So the default of 3.5 s is enough at 300 ms. Operators
// raise the election timeout for nodes that are farther apart.
func (o *Options) witnessWait() time.Duration {
	return min(max(o.ElectionTimeout*7/2, 700*time.Millisecond), 10*time.Second)
}

// heedsWitnesses reports whether this voter still applies an extra check in elections: a candidate
// must have every batch that other nodes report as committed.
func (e *eventLoop) heedsWitnesses() bool {
	return e.o.Self.Witnesses != nil && e.guard.leaderCommitted < 0 && e.guard.allHeardTicks < deferTicks && e.log.HasMetadata()
}

// hasHeardAllVoters reports whether every other voter has been in contact with this node.
func (e *eventLoop) hasHeardAllVoters() bool {
	witnesses := e.o.Self.Witnesses()
	return !slices.ContainsFunc(e.voters.Others(e.o.NodeID), func(v journal.Voter) bool {
		_, reported := e.guard.reports[v.ID]
		return !reported && e.apacheVoter(v.ID) == nil && !slices.ContainsFunc(witnesses, func(w Witness) bool { return w.NodeID == v.ID })
	})
}

// witnessesAllow reports whether a candidate may be elected, given the batches that other nodes
// report as committed. epoch and end are the last epoch and the end offset of the candidate's log;
// end is -1 if it is unknown.
func (e *eventLoop) witnessesAllow(epoch int32, end int64) bool {
	if !e.heedsWitnesses() {
		return true
	}
	running := time.Duration(e.guard.ticks) * e.o.ElectionTimeout / electionTicks
	// Shortly after the start, other nodes may not have reported their committed batches yet.
	if running < e.o.witnessWait() && !e.hasHeardAllVoters() {
		return false
	}
	_, found := e.witnessAgainst(epoch, end)
	return !found
}

// witnessAgainst checks whether a log lacks committed records, given its last epoch and end offset.
// It returns a node that has seen a committed batch beyond that point, if there is one. It ignores
// nodes whose batch belongs to a different metadata log.
func (e *eventLoop) witnessAgainst(epoch int32, end int64) (Witness, bool) {
	for _, w := range e.o.Self.Witnesses() {
		lacks := epoch < w.Seen.Epoch || end >= 0 && end <= w.Seen.Offset
		if lacks && !w.Seen.IsZero() && !e.isOfEarlierCluster(w) && !e.contradicts(metalog.IDOfMark(w.Seen)) {
			return w, true
		}
	}
	return Witness{}, false
}

// maxClockDifference is the clock skew between successive leaders that isOfEarlierCluster
// tolerates.
const maxClockDifference = time.Minute

// isOfEarlierCluster reports whether node w seems to be left over from an earlier cluster with the
// same id. It compares the timestamps of two committed batches: the one that w reports, and this
// voter's newest. If w's batch is much older, it cannot be a later part of this voter's log.
func (e *eventLoop) isOfEarlierCluster(w Witness) bool {
	own := e.guard.seen
	return !own.IsZero() && w.Seen.TimestampMs != 0 && w.Seen.TimestampMs < own.TimestampMs-maxClockDifference.Milliseconds()
}

// tickWitnesses handles a clock tick on a voter that has just started. Such a voter rejects
// candidates that lack a batch which another node has seen committed. This rule expires some time
// after all voters are present, and tickWitnesses counts that time.
//
// While a voter is absent, it logs periodic warnings if the local log lacks a committed batch.
func (e *eventLoop) tickWitnesses() {
	if !e.heedsWitnesses() {
		return
	}
	if e.hasHeardAllVoters() {
		e.guard.allHeardTicks++
		return
	}
	if e.leaderless.ticks%reminderTicks != noMajorityTicks {
		return
	}
	if w, found := e.witnessAgainst(e.log.LastEpoch(), e.log.EndOffset()); found {
		e.o.Logger.Warn("another node has seen committed metadata that this voter lacks; waiting for a voter that has it", "node", w.NodeID,
			"offset", w.Seen.Offset, "epoch", w.Seen.Epoch, "end", e.log.EndOffset(), "action",
			"start all voters, or stop that node if it is left over from an earlier cluster; "+e.o.withResetAdvice(otherHistoryAction))
	}
}

// noteFollower records that a voter has accepted entries in this leader's epoch, and sets
// followedByAllIn once all voters have done so.
func (e *eventLoop) noteFollower(r *replica) {
	epoch := e.quorum.LeaderEpoch
	r.followsIn = epoch
	for _, v := range e.voters.Voters {
		if other := e.replicas[v.ID]; v.ID != e.o.NodeID && (other == nil || other.followsIn != epoch) {
			return
		}
	}
	e.followedByAllIn.Store(epoch)
}

// MayLackRecords reports whether this leader might lack committed records. A leader can lack them
// if it was elected with the vote of a node that was restored from a backup.
//
// The result becomes false once every voter has accepted the leader's entries. It stays true if a
// voter had an empty log at the election. That voter accepts any leader's entries, so its
// acceptance proves nothing.
func (m *Member) MayLackRecords() bool {
	e, _ := m.current()
	if e == nil {
		return true
	}
	s := e.Status()
	return len(s.Voters) > 1 && (e.sawEmptyVoter.Load() || e.followedByAllIn.Load() != s.Epoch)
}
