package tasks

import (
	"testing"

	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/test/kit"
)

func TestLateDeletionOfALeaderThatWritesNoNoticeLosesNothing(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
		c, leader, follower := newPair(t)
		produce(1, 2, leader, follower)
		pass(soon)
		leader.b.stop()
		follower.configure(switchOff)
		pass(soon)
		follower.log.SetConfig(tieredConfig())
		follower.lead(2)
		pass(interval + soon)
		follower.trim()
		for s := range c.view(orders).All() {
			follower.check(c.apply(catalog.UpdateSegment, withState(s, tiered.DeleteStarted)))
		}
		pass(interval + soon)
		follower.wantStart(0)
		c.wantSegments("0-9", "10-19")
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
