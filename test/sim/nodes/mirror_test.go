package nodes

import (
	"fmt"
	"testing"

	"gregor/test/kit"
)

// TestMirrors simulates two clusters that mirror each other in turn, while servers and the link
// fail and commands are interrupted.
func TestMirrors(t *testing.T) {
	o := optionsFromFlags(t)
	o.Mirror = true
	checkSeeds(t, kit.Size(5, 50), o)
}

// TestInterruptedMirrorCommands interrupts every command of gregor mirror at each of its steps, in
// each way, and repeats it.
func TestInterruptedMirrorCommands(t *testing.T) {
	if ranRebuilt(t) {
		return
	}
	o := optionsFromFlags(t)
	o.Mirror = true
	if len(o.Layouts) == 0 {
		o.Layouts = []string{"single", "zookeeper-and-broker"}
	}
	seed := *firstSeed
	for _, kind := range []InterruptionKind{DiesBefore, DiesAfter, LosesAnswer} {
		for step, hasMore := 1, true; hasMore; step++ {
			o.Interruption = &Interruption{step, kind}
			seed++
			hasMore = false
			t.Run(fmt.Sprint(kind, "-", step), func(t *testing.T) {
				r := checkSeed(t, seed, o)
				hasMore = r.Err == nil && !r.IsUninterrupted
				if step == 1 && r.IsUninterrupted {
					t.Error("no command has a step, so nothing was interrupted")
				}
			})
		}
	}
}

// TestMirrorSeedsThatFailed is like TestSeedsThatFailed, for the worlds with two clusters.
func TestMirrorSeedsThatFailed(t *testing.T) {
	if ranRebuilt(t) {
		return
	}
	for _, seed := range []uint64{
		// A reverse left a group beyond the end of the log.
		376316141403,
		// After a power failure, a log that a reverse had emptied had its old start offset again.
		623756696103,
		// A failover left a group beyond the end of a partition that a reverse had emptied.
		102691489640,
		// Both clusters gave out the same producer ids, and a record was dropped as a retry.
		549584330882, 549584330898,
		// An offset that had moved to the trash made its group count as used at the target.
		549584330818,
		// A replica stayed offline, because a change of the metadata had opened its log.
		549584330879, 239904299637,
		// A delayed request of a resume ended the next pause.
		281595156777,
		// An empty replica had missed a reverse, and was elected with its former end offset.
		346576351919,
		// Empty replicas from the trash went back to the cut, and their logs counted as lost.
		1056001736350,
		// After a failed truncation, a change of role waited for a flush for ever.
		611929293156,
		// False alarms: the operator gave up after a long fault, or did not delete a topic as told.
		505314820306, 505314820374,
		// False alarms: the checks met an unfinished reverse, and files that ended in a gap.
		549584330846, 869479865464,
		// False alarms: a crash or a leader that was cut off had lowered the source's log start.
		70528656851, 70528656903, 70528656926, 950913863284,
		// A false alarm: a coordinator that was cut off had the offsets from before a reverse.
		664920607898,
		// A false alarm: compaction passed a cut after the plan, so a replica emptied its log.
		943705194520,
		// A replica kept its second history, because a crash had taken its epochs.
		943705194475,
		// A broker exited, because ZooKeeper went away in the last step of its start.
		165277376077,
		// A false alarm: a commit from before a failover was replicated only after it.
		983502575904,
	} {
		checkSeed(t, seed, Options{Mirror: true})
	}
}
