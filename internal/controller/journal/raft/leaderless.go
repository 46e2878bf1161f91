package raft

import "slices"

// leaderless tracks how long a voter has been without a leader.
type leaderless struct {
	ticks int
	// next is the earliest tick for repeating the warning that too many voters are still catching
	// up.
	next int
}

const (
	// noMajorityTicks is the delay before a voter warns that no leader can be elected, because too
	// many voters are still catching up and may not vote yet.
	noMajorityTicks = 3 * electionTicks
	// leaderlessTicks is how long a voter waits before it warns of a missing leader whose cause is
	// unknown.
	leaderlessTicks = 10 * electionTicks
)

const leaderlessAction = "start all voters, and read their warnings; only if most have lost their disks for good, " +
	"stop all controllers and run gregor recover --config FILE on the voter that has the newest metadata log"

// tickLeaderless periodically logs why the quorum has no leader, and what the operator can do.
func (e *eventLoop) tickLeaderless() {
	if e.leader >= 0 || len(e.guard.refused) > 0 || e.voters.Find(e.o.NodeID) == nil {
		e.leaderless = leaderless{}
		return
	}
	e.leaderless.ticks++
	ticks := e.leaderless.ticks
	joining := e.joiningVoters()
	hopeless := 2*(len(e.voters.Voters)-len(joining)) <= len(e.voters.Voters)
	switch {
	case hopeless && ticks >= noMajorityTicks && ticks >= e.leaderless.next:
		e.leaderless.next = ticks + reminderTicks
		e.o.Logger.Warn("no leader can be elected: too many voters have lost their metadata log, and do not vote", "voters", e.voters.IDs(),
			"joining", joining, "with_log", e.votersWithLog(),
			"action", e.o.withResetAdvice(
				"put their directories back; if those are gone, stop all controllers and run gregor recover --config FILE on the voter that has the newest metadata log"))
	case !hopeless && ticks%reminderTicks == leaderlessTicks:
		e.o.Logger.Warn("waiting for a leader of the metadata log; a majority of the voters must run, and have their logs",
			"voters", e.voters.IDs(),
			"joining", joining, "with_log", e.votersWithLog(),
			"action", leaderlessAction)
	}
}

// joiningVoters returns the voters that cannot vote until they have caught up, according to their
// latest messages.
func (e *eventLoop) joiningVoters() []int32 {
	return slices.DeleteFunc(e.voters.IDs(), func(id int32) bool {
		if id == e.o.NodeID {
			return e.join == nil
		}
		return !e.guard.reports[id].joining
	})
}

// votersWithLog returns the voters that are known to have metadata records.
func (e *eventLoop) votersWithLog() []int32 {
	return slices.DeleteFunc(e.voters.IDs(), func(id int32) bool {
		if id == e.o.NodeID {
			return !e.log.HasMetadata()
		}
		return !e.guard.reports[id].hasLog
	})
}
