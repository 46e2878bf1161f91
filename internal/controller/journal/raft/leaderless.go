package raft

import "slices"

// leaderless is the time for which a voter has known no leader.
type leaderless struct {
	ticks int
	next  int // the earliest tick for the next warning that too many voters are joining
}

const (
	// noMajorityTicks is how long a voter waits before it says that too many voters are joining.
	noMajorityTicks = 3 * electionTicks
	// leaderlessTicks is the same for any other lack of a leader.
	leaderlessTicks = 10 * electionTicks
)

const leaderlessAction = "start all voters, and read their warnings; only if most have lost their disks for good, " +
	"stop all controllers and run gregor recover --config FILE on the voter that has the newest metadata log"

// tickLeaderless says why there is no leader, if that lasts, and how to get one.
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
			"action", e.o.withResetAdvice("put their directories back; if those are gone, stop all controllers and run gregor recover --config FILE on the voter that has the newest metadata log"))
	case !hopeless && ticks%reminderTicks == leaderlessTicks:
		e.o.Logger.Warn("waiting for a leader of the metadata log; a majority of the voters must run, and have their logs", "voters", e.voters.IDs(),
			"joining", joining, "with_log", e.votersWithLog(),
			"action", leaderlessAction)
	}
}

// joiningVoters returns the voters that were joining when they were last heard.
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
