package tasks

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// switchOffAndOnInVain turns tiering off and on again on the leader. The follower sees neither
// change.
//
// While tiering is off, the leader tries to mark the remote segments 0-9 and 10-19 as deleted, but
// that write times out. So both segments remain local and remote. Calling the returned function
// makes the write take effect late.
func switchOffAndOnInVain(t *testing.T) (leader, follower *testReplica, arrive func()) {
	c, leader, follower := newPair(t)
	produce(1, 2, leader, follower)
	pass(soon)
	leader.b.failAt("before DeleteStarted", context.DeadlineExceeded)
	leader.configure(switchOff)
	pass(soon)
	var late []tiered.Segment
	for s := range c.view(orders).All() {
		late = append(late, withState(s, tiered.DeleteStarted))
	}
	leader.log.SetConfig(tieredConfig())
	leader.b.setHook(nil)
	pass(interval + soon)
	return leader, follower, func() { leader.check(c.apply(catalog.UpdateSegment, late...)) }
}

func TestLateDeletionAfterSwitchingOnAgainLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, follower, arrive := switchOffAndOnInVain(t)
		leader.b.stop()
		leader.b.start(func(o *Options) { o.Now = func() time.Time { return time.Now().Add(time.Hour) } })
		pass(interval + soon)
		leader.trim()
		follower.trim()
		arrive()
		pass(interval + soon)
		leader.wantStart(0)
		if start := follower.log.LocalStartOffset(); start != 0 {
			t.Errorf("the follower has deleted its records before offset %d", start)
		}
		leader.b.c.wantSegments("0-9", "10-19")
		follower.wantCopied(20)
	})
}

func TestGivenUpCopiesCountAgainIfNoDeletionArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, follower, _ := switchOffAndOnInVain(t)
		leader.b.stop()
		follower.b.failAt("before DeleteStarted", context.DeadlineExceeded)
		pass(time.Hour)
		// The leader's attempt to mark the remote segments as deleted has timed out, and could
		// still take effect. While metadata writes keep failing, no segment may count as uploaded.
		follower.wantCopied(0)
		follower.b.wantProblems(health.RemoteMetadataUnavailable)
		follower.b.setHook(nil)
		pass(2 * interval)
		follower.wantCopied(20)
		leader.b.start()
		pass(soon)
		leader.b.c.wantSegments("0-9", "10-19")
	})
}

func TestCatalogKeepsTheLogStartUntilItIsCopiedAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, follower, arrive := switchOffAndOnInVain(t)
		produce(1, 1, leader, follower)
		pass(soon)
		leader.b.failAt("before Add", errFailing)
		arrive()
		pass(2 * forgottenAfter)
		leader.b.c.wantFirstSegmentAtZero()
		leader.b.setHook(nil)
		pass(2 * interval)
		leader.b.c.wantSegments("0-9", "10-19", "20-29")
	})
}

func TestFollowerThatLearnsLateOfSwitchingOnCountsOnTheNewCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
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

func TestSwitchingOnDuringTheNoticeDeletesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := newPair(t)
		produce(1, 2, leader)
		pass(soon)
		first := c.view(orders).At(0).ID
		release := leader.b.holdAt("before Add")
		leader.configure(switchOff)
		pass(soon)
		leader.log.SetConfig(tieredConfig())
		pass(soon)
		leader.trim()
		release()
		pass(soon)
		c.wantSegments("0-9", "10-19")
		leader.wantStart(0)
		if c.view(orders).At(0).ID != first {
			t.Error("the first copy was deleted and made anew")
		}
		pass(lateDeletion + interval)
		leader.wantCopied(20)
	})
}

func TestLargeDeletionEndsInAFlakyStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := newPair(t)
		produce(1, 2*deletionBatch, leader)
		pass(soon)
		calls := 0
		leader.b.setHook(func(_ context.Context, point string) error {
			if point != "before Delete" {
				return nil
			}
			c.wantFirstSegmentAtZero()
			calls++
			if calls%20 <= 10 {
				return errFailing
			}
			return nil
		})
		leader.configure(switchOff)
		pass(8 * time.Hour)
		c.wantSegments()
	})
}

func TestDeletionThatAnOlderLeaderBeganKeepsTheLogStartToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := newPair(t)
		produce(1, deletionBatch+1, leader)
		pass(soon)
		leader.b.stop()
		leader.configure(switchOff)
		for s := range c.view(orders).All() {
			leader.check(c.apply(catalog.UpdateSegment, withState(s, tiered.DeleteStarted)))
		}
		leader.b.setHook(func(context.Context, string) error {
			c.wantFirstSegmentAtZero()
			return nil
		})
		leader.b.start()
		pass(soon)
		c.wantSegments()
	})
}

// wantFirstSegmentAtZero checks that the first remote segment, if any, starts at offset 0. A new
// Apache Kafka leader would use that segment's first offset as its log start offset.
func (c *cluster) wantFirstSegmentAtZero() {
	if view := c.view(orders); view.Len() > 0 && view.At(0).First != 0 {
		c.t.Errorf("the catalog begins at offset %d, and the log at 0", view.At(0).First)
	}
}
