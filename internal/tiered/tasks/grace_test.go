package tasks

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// restartKnowing restarts a broker with a stub for Options.LateDeletions. The stub returns the
// given value, which says whether a former leader may still be deleting remote segments.
func (b *broker) restartKnowing(late LateDeletions) {
	b.stop()
	b.start(func(o *Options) { o.LateDeletions = func(tiered.Partition) LateDeletions { return late } })
	pass(soon)
}

func TestLateDeletionOfALeaderThatWritesNoNoticeLosesNothing(t *testing.T) {
	for name, test := range map[string]struct {
		hasSetting, seesSwitch bool
		uptime                 time.Duration
	}{
		"the replica has missed the switch":                  {hasSetting: true, uptime: 2 * lateDeletion},
		"it has seen the switch, and the setting is removed": {seesSwitch: true, uptime: 2 * lateDeletion},
		"it has restarted after the setting was removed":     {},
	} {
		inBubble(t, name, func(t *testing.T) {
			c, leader, follower := newPair(t)
			produce(1, 2, leader, follower)
			pass(soon)
			leader.b.stop()
			follower.b.restartKnowing(LateDeletions{KafkaReplica: true, MayHaveBeenOff: test.hasSetting})
			if test.seesSwitch {
				follower.configure(switchOff)
			}
			pass(test.uptime)
			follower.log.SetConfig(tieredConfig())
			follower.lead(2)
			pass(soon)
			follower.trim()
			pass(lateDeletion - interval)
			for s := range c.view(orders).All() {
				follower.check(c.apply(catalog.UpdateSegment, withState(s, tiered.DeleteStarted)))
			}
			pass(3 * lateDeletion)
			follower.wantStart(0)
			c.wantSegments("0-9", "10-19")
			follower.wantLocalStart(20)
		})
	}
}

func TestLocalRetentionDoesNotWaitWhereNoDeletionCanLackItsNotice(t *testing.T) {
	for _, late := range []LateDeletions{{KafkaReplica: true}, {MayHaveBeenOff: true}} {
		synctest.Test(t, func(t *testing.T) {
			_, leader, _ := newPair(t)
			produce(1, 1, leader)
			pass(soon)
			leader.trim()
			produce(1, 1, leader)
			leader.b.restartKnowing(late)
			leader.trim()
			leader.wantLocalStart(20)
		})
	}
}

func TestDeletionWithoutANoticeThatStaysUncommittedLosesNothing(t *testing.T) {
	for name, late := range map[string]LateDeletions{
		"it outlasts the wait":    {KafkaReplica: true, MayHaveBeenOff: true},
		"the setting was removed": {KafkaReplica: true},
		"the leader was upgraded": {MayHaveBeenOff: true},
	} {
		inBubble(t, name, func(t *testing.T) {
			c, leader, follower := newCopiedPair(t)
			leader.b.stop()
			follower.b.restartKnowing(late)
			follower.b.failAt("CommitPending", errFailing)
			follower.trim()
			pass(3 * lateDeletion)
			follower.b.setHook(func(_ context.Context, point string) error {
				if point == "CommitPending" {
					return c.apply(catalog.UpdateSegment, withState(c.view(orders).At(1), tiered.DeleteStarted))
				}
				return nil
			})
			pass(lateDeletion)
			follower.wantLocalStart(10)
		})
	}
}
