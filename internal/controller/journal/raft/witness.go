package raft

import (
	"slices"
	"time"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
)

// A voter that was restored from a backup has forgotten what it has acknowledged since, and its disk does not show that. Together with
// a voter that is behind it is a majority, which would elect a leader without committed records while the third voter is down. The two
// cannot know. But each broker knows a committed batch, and tells the controllers while it has no leader.
//
// So until it has had a leader, a voter that has started helps no candidate, itself included, that lacks the batch of a witness. That
// never stops voters which have forgotten nothing: each of their majorities has a member with all committed batches, and Raft would
// elect no other. The voter still asks for pre-votes, because the answers tell it of a removal or a recovery.
//
// Only a silent voter can bring the batch. When all voters have been heard for a while and none has won, the witness no longer counts.
// It may be a forgotten node of an earlier cluster with the same id, and it refuses the leader anyway.

// Witness is a node of this cluster that this one has heard in the last seconds.
type Witness struct {
	NodeID int32
	Seen   journal.Mark // a batch that the node knows to be committed; zero if there is none
}

// ListenForCallers is how long a node that has started listens for others. Nodes without a leader call at least every half second.
const ListenForCallers = 700 * time.Millisecond

// heedsWitnesses reports whether witnesses can keep this voter from electing a leader.
func (e *eventLoop) heedsWitnesses() bool {
	return e.o.Self.Witnesses != nil && e.guard.leaderCommitted < 0 && e.guard.allHeardTicks < deferTicks && e.log.HasMetadata()
}

// hasHeardAllVoters reports whether no other voter is silent.
func (e *eventLoop) hasHeardAllVoters() bool {
	witnesses := e.o.Self.Witnesses()
	return !slices.ContainsFunc(e.voters.Others(e.o.NodeID), func(v journal.Voter) bool {
		_, reported := e.guard.reports[v.ID]
		return !reported && e.apacheVoter(v.ID) == nil && !slices.ContainsFunc(witnesses, func(w Witness) bool { return w.NodeID == v.ID })
	})
}

// witnessesAllow reports whether a candidate may be elected whose log ends in an epoch at an offset. That is -1 if it is not known.
func (e *eventLoop) witnessesAllow(epoch int32, end int64) bool {
	if !e.heedsWitnesses() {
		return true
	}
	running := time.Duration(e.guard.ticks) * e.o.ElectionTimeout / electionTicks
	if running < ListenForCallers && !e.hasHeardAllVoters() {
		return false
	}
	_, found := e.witnessAgainst(epoch, end)
	return !found
}

// witnessAgainst returns a witness whose batch is not in a log with that end. One of another history says nothing about this one.
func (e *eventLoop) witnessAgainst(epoch int32, end int64) (Witness, bool) {
	for _, w := range e.o.Self.Witnesses() {
		lacks := epoch < w.Seen.Epoch || end >= 0 && end <= w.Seen.Offset
		if lacks && !w.Seen.IsZero() && !e.isOfEarlierCluster(w) && !e.contradicts(metalog.IDOfMark(w.Seen)) {
			return w, true
		}
	}
	return Witness{}, false
}

// maxClockDifference is by how much the clocks of two leaders may differ without making a witness look stale.
const maxClockDifference = time.Minute

// isOfEarlierCluster reports whether the batch of a witness is too old to follow those of this voter.
func (e *eventLoop) isOfEarlierCluster(w Witness) bool {
	own := e.guard.seen
	return !own.IsZero() && w.Seen.TimestampMs != 0 && w.Seen.TimestampMs < own.TimestampMs-maxClockDifference.Milliseconds()
}

// tickWitnesses counts the time for which all voters are heard, and says what this voter waits for.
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
			"offset", w.Seen.Offset, "epoch", w.Seen.Epoch, "end", e.log.EndOffset(), "action", "start all voters, or stop that node if it is left over from an earlier cluster; "+e.o.withResetAdvice(otherHistoryAction))
	}
}

// noteFollower notes that a voter has accepted entries of this leader.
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

// MayLackRecords reports whether some voter has not followed this leader yet. Such a voter may have committed records that the leader
// lacks, if the leader was elected with the vote of a restored voter and there was no witness. A voter that was empty at that
// election follows any leader, and so proves nothing.
func (m *Member) MayLackRecords() bool {
	e, _ := m.current()
	if e == nil {
		return true
	}
	s := e.Status()
	return len(s.Voters) > 1 && (e.sawEmptyVoter.Load() || e.followedByAllIn.Load() != s.Epoch)
}
