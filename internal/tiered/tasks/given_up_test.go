package tasks

import (
	"context"
	"testing"

	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/test/kit"
)

// switchOffAndOnInVain leaves the segments 0-9 and 10-19 both local and remote, after a write of their deletion has timed out.
func switchOffAndOnInVain(t *testing.T) (c *cluster, leader, follower *testReplica) {
	c, leader, follower = newPair(t)
	produce(1, 2, leader, follower)
	pass(soon)
	leader.b.failAt("before DeleteStarted", context.DeadlineExceeded)
	leader.configure(switchOff)
	follower.configure(switchOff)
	pass(soon)
	leader.log.SetConfig(tieredConfig())
	follower.log.SetConfig(tieredConfig())
	leader.b.setHook(nil)
	pass(interval + soon)
	return c, leader, follower
}

func TestLateDeletionAfterSwitchingOnAgainLosesNothing(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		c, leader, follower := switchOffAndOnInVain(t)
		leader.trim()
		follower.trim()
		for s := range c.view(orders).All() {
			leader.check(c.apply(catalog.UpdateSegment, withState(s, tiered.DeleteStarted)))
		}
		pass(interval + soon)
		leader.wantStart(0)
		if start := follower.log.LocalStartOffset(); start != 0 {
			t.Errorf("the follower has deleted its records before offset %d", start)
		}
		c.wantSegments("0-9", "10-19")
		follower.wantCopied(20)
	})
}

func TestGivenUpCopiesCountAgainIfNoDeletionArrives(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		_, leader, _ := switchOffAndOnInVain(t)
		leader.wantCopied(0)
		pass(lateDeletion)
		leader.wantCopied(20)
	})
}

func TestSwitchingOffDeletesAllCopiesOfLocalSegmentsInOneBatch(t *testing.T) {
	var segments []tiered.Segment
	for i := range int64(deletionBatch + 10) {
		segments = append(segments, remote(i, i, 1))
	}
	for start, want := range map[int64]int{deletionBatch - 1: len(segments), deletionBatch: deletionBatch} {
		f := facts{view: viewOf(t, segments...), role: Role{Leads: true, Epoch: 1}, mode: switchedOff, localStart: start}
		f.lineage.Start = start
		if got := len(planDeletion(f).segments); got != want {
			t.Errorf("with the log start %d the batch has %d segments, want %d", start, got, want)
		}
	}
}

func TestFollowerThatLearnsLateOfSwitchingOnCountsOnTheNewCopies(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		_, leader, follower := newPair(t)
		produce(1, 2, leader, follower)
		pass(soon)
		leader.configure(switchOff)
		follower.configure(switchOff)
		pass(soon)
		leader.log.SetConfig(tieredConfig())
		pass(soon)
		follower.log.SetConfig(tieredConfig())
		pass(soon)
		follower.wantCopied(20)
	})
}

func TestCopyThatFinishesAfterSwitchingOnAgainIsGivenUpToo(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		c, leader, follower := newPair(t)
		produce(1, 1, leader, follower)
		pass(soon)
		on, _ := leader.b.tasks.readFacts(leader, c.view(orders))
		var unfinished []tiered.Segment
		for s := range on.view.All() {
			unfinished = append(unfinished, withState(s, tiered.CopyStarted))
		}
		var g givenUp
		g.note(facts{mode: switchedOff, view: viewOf(t, unfinished...)})
		g.note(on)
		if end := g.safeEnd(on, 10); end != 0 {
			t.Errorf("the replica may delete its records before offset %d", end)
		}
	})
}

func TestWaitForLateDeletionBeginsWithSwitchingOn(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		var g givenUp
		g.note(facts{mode: switchedOff, view: viewOf(t, remote(0, 9, 1))})
		pass(2 * lateDeletion)
		g.note(facts{mode: copying})
		if g.view.Len() != 1 {
			t.Error("the replica has forgotten the given-up copy, although its deletion may just have been sent")
		}
	})
}
