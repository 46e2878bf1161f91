package tasks

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/owner"
)

var deletePoints = []string{
	"before DeleteStarted", "after DeleteStarted", "before Delete", "after Delete", "before DeleteFinished", "after DeleteFinished",
}

// newRemotePair returns a leader and a follower whose segments 0-9, 10-19 and 20-29 exist only in
// the remote store. The first two segments were written oldAge ago.
func newRemotePair(t *testing.T) (c *cluster, leader, follower *testReplica) {
	c, leader, follower = newPair(t)
	produce(1, 2, leader, follower)
	pass(oldAge)
	produce(1, 1, leader, follower)
	pass(soon)
	for _, r := range []*testReplica{leader, follower} {
		r.trim()
		if r.log.LocalStartOffset() != 30 || r.log.StartOffset() != 0 {
			t.Fatalf("the log starts at %d, and its local part at %d; want 0 and 30", r.log.StartOffset(), r.log.LocalStartOffset())
		}
	}
	return c, leader, follower
}

const oldAge = 10 * time.Minute

// expireOld sets retention.ms slightly below oldAge, so that the fixture's two old segments expire.
func expireOld(c *log.Config) { c.RetentionMs = (oldAge - time.Minute).Milliseconds() }

func switchOff(c *log.Config) {
	c.Tiering.Enabled = false
	c.Tiering.DeleteOnDisable = true
}

func TestRetentionRaisesTheStartBeforeItDeletes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := newRemotePair(t)
		release := leader.b.holdAt("before DeleteStarted")
		leader.configure(expireOld)
		pass(soon)
		leader.wantStart(20)
		c.wantSegments("0-9", "10-19", "20-29")
		if got := leader.b.tasks.Stats().Partitions[0]; got.DeleteLagSegments != 2 || got.RemoteSegments != 3 {
			t.Errorf("the figures are %+v, want three segments of which two must be deleted", got)
		}
		release()
		pass(soon)
		c.wantSegments("20-29")
		if got := c.store.Count(storetest.OpDelete); got > 2 {
			t.Errorf("the deletion took %d requests, want one for the manifests and one for the rest", got)
		}
		pass(oldAge)
		c.wantSegments()
		leader.wantStart(30)
		leader.b.wantProblems()
	})
}

func TestRetentionBySizeCountsRemoteAndLocalBytesOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := newRemotePair(t)
		produce(1, 2, leader)
		leader.configure(func(c *log.Config) { c.RetentionBytes = 4 * leader.segmentBytes() })
		pass(soon)
		c.wantSegments("10-19", "20-29", "30-39", "40-49")
		if got := leader.b.tasks.Stats().Partitions[0]; got.RetentionPercent != 100 || got.RemoteBytes != 4*leader.segmentBytes() {
			t.Errorf("the figures are %+v, want 100 percent and the bytes of four segments", got)
		}
	})
}

func TestDeletedRecordsLeaveTheStoreSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := newRemotePair(t)
		leader.check(leader.RaiseStart(15, 1))
		pass(soon)
		c.wantSegments("10-19", "20-29")
		leader.wantStart(15)
	})
}

func TestADeletionSurvivesALeaderCrashAtEachStep(t *testing.T) {
	for _, point := range append([]string{"AwaitMetadata"}, deletePoints...) {
		inBubble(t, point, func(t *testing.T) {
			c, leader, follower := newRemotePair(t)
			leader.b.holdAt(point)
			leader.configure(expireOld)
			pass(soon)
			leader.b.stop()

			// The follower becomes the leader. It has not learned the new log start offset, and it
			// still has the long retention time.
			follower.lead(2)
			pass(soon)
			if point == "AwaitMetadata" || point == "before DeleteStarted" {
				c.wantSegments("0-9", "10-19", "20-29")
				follower.wantStart(0)
			} else {
				c.wantSegments("20-29")
				follower.wantStart(20)
			}
			follower.b.wantProblems()
		})
	}
}

func TestDeletionIsRetriedAfterAFailureAtEachStep(t *testing.T) {
	for _, point := range append([]string{"Sync", "AwaitMetadata", "before RaiseStart", "Allow"}, deletePoints[:5]...) {
		inBubble(t, point, func(t *testing.T) {
			c, leader, _ := newRemotePair(t)
			leader.b.failAt(point, errFailing)
			leader.configure(expireOld)
			pass(soon)
			if point != "after DeleteStarted" {
				leader.b.wantProblems(health.RemoteDeletionFailing)
			}
			leader.b.setHook(nil)
			pass(interval)
			c.wantSegments("20-29")
			leader.b.wantProblems()
		})
	}
}

func TestRetriesInAnOutageOfTheStoreDoNotAskTheController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, leader, _ := newRemotePair(t)
		leader.b.failAt("Allow", errFailing)
		leader.configure(expireOld)
		pass(soon)
		leader.wantStart(20)
		leader.b.setHook(func(_ context.Context, point string) error {
			if point == "AwaitMetadata" {
				t.Error("the controller is asked")
			}
			if point == "Allow" {
				return errFailing
			}
			return nil
		})
		pass(3 * interval)
		leader.b.wantProblems(health.RemoteDeletionFailing)
	})
}

func TestFormerLeaderWithOldSettingsDeletesNothing(t *testing.T) {
	for name, old := range map[string]func(*log.Config){"short retention": expireOld, "switched off": switchOff} {
		inBubble(t, name+"/cut off from the controllers", func(t *testing.T) {
			c, former, next := newRemotePair(t)
			former.b.failAt("AwaitMetadata", errFailing)
			former.configure(old)
			next.lead(2)
			pass(5 * time.Minute)
			c.wantSegments("0-9", "10-19", "20-29")
		})
		inBubble(t, name+"/learns of the election while it asks", func(t *testing.T) {
			c, former, _ := newRemotePair(t)
			former.b.setHook(func(_ context.Context, point string) error {
				if point == "AwaitMetadata" {
					former.setRole(Role{Epoch: 2})
				}
				return nil
			})
			former.configure(old)
			pass(5 * time.Minute)
			c.wantSegments("0-9", "10-19", "20-29")
		})
		inBubble(t, name+"/sees a segment of the next epoch", func(t *testing.T) {
			c, former, next := newRemotePair(t)
			next.lead(2)
			produce(2, 1, next)
			pass(soon)
			former.configure(old)
			pass(5 * time.Minute)
			c.wantSegments("0-9", "10-19", "20-29", "30-39")
			former.b.wantProblems(health.RemoteEpochAhead)
		})
	}
}

func TestLeaderWithAnEpochBelowThatInTheStoreCopiesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := newRemotePair(t)
		leader.b.stop()
		rebuilt := c.addBroker().addReplica(orders)
		rebuilt.lead(0)
		produce(0, 1, rebuilt)
		pass(time.Minute)
		c.wantSegments("0-9", "10-19", "20-29")
		rebuilt.lead(2)
		pass(2 * interval)
		c.wantSegments("0-9", "0-9", "10-19", "20-29")
	})
}

func TestEmptyReplicaThatIsElectedUncleanlyKeepsTheOnlyCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, follower := newRemotePair(t)
		leader.b.stop()
		follower.b.stop()
		empty := c.addBroker().addReplica(orders)
		empty.check(empty.log.AssignEpoch(2, 0))
		empty.lead(2)
		pass(time.Minute)
		c.wantSegments("0-9", "10-19", "20-29")
		empty.b.wantProblems(health.RemoteOtherHistory)

		produce(2, 1, empty)
		pass(time.Minute)
		c.wantSegments("0-9", "0-9", "10-19", "20-29")
		empty.wantCopied(10)
		empty.wantStart(0)
	})
}

func TestGapThatNobodyHasDeletedStopsRetention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := newRemotePair(t)
		// Rebuild the remote segment metadata without the first segment, as if its entries had been
		// lost.
		rest := c.view(orders)
		c.locked(func() { c.state = catalog.State{} })
		for s := range rest.Reaching(10) {
			leader.check(c.apply(catalog.AddSegment, withState(s, tiered.CopyStarted)))
			leader.check(c.apply(catalog.UpdateSegment, s))
		}
		leader.configure(expireOld)
		pass(time.Minute)
		leader.wantStart(0)
		c.wantCatalog("10-19", "20-29")
		leader.b.wantProblems(health.RemoteRecordsMissing)

		leader.check(leader.RaiseStart(10, 1))
		pass(soon)
		c.wantCatalog("20-29")
		leader.b.wantProblems()
	})
}

func TestDisabledCopyingKeepsAndExpiresTheRemoteSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := newRemotePair(t)
		leader.configure(func(c *log.Config) { c.Tiering.CopyDisabled = true })
		produce(1, 1, leader)
		pass(soon)
		c.wantSegments("0-9", "10-19", "20-29")
		leader.configure(expireOld)
		pass(soon)
		c.wantSegments("20-29")
		leader.configure(func(c *log.Config) { c.Tiering.CopyDisabled = false })
		pass(soon)
		c.wantSegments("20-29", "30-39")
	})
}

func TestSwitchingOffAndOnAgainKeepsTheLocalRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, follower := newRemotePair(t)
		produce(1, 2, leader, follower)
		pass(soon)
		follower.wantCopied(50)
		leader.configure(switchOff)
		pass(soon)
		c.wantSegments()
		leader.wantStart(30)
		// The follower has not seen that tiering is disabled. Even so, it must notice that the
		// remote segments are deleted, and no longer count their records as uploaded.
		follower.wantCopied(30)

		leader.log.SetConfig(tieredConfig())
		pass(soon)
		c.wantSegments("30-39", "40-49")
		leader.wantStart(30)
		follower.wantCopied(50)
	})
}

func TestDoubtfulSettingsChangeNothing(t *testing.T) {
	cases := map[string]func(*testReplica){
		"provisional": func(r *testReplica) { r.log.SetConfig(r.log.Config().Provisional()) },
		"restoring":   func(r *testReplica) { r.setRole(Role{Leads: true, Epoch: 1, Restoring: true}) },
		"not enabled": func(r *testReplica) { r.configure(func(c *log.Config) { c.Tiering.Enabled = false }) },
		"compacted":   func(r *testReplica) { r.configure(func(c *log.Config) { c.CleanupCompact = true }) },
		"not owner":   func(r *testReplica) { r.b.failAt("Allow", owner.ErrNotOwner) },
	}
	for name, doubt := range cases {
		inBubble(t, name, func(t *testing.T) {
			c, leader, _ := newRemotePair(t)
			doubt(leader)
			leader.configure(expireOld)
			produce(1, 1, leader)
			pass(time.Minute)
			c.wantSegments("0-9", "10-19", "20-29")
		})
	}
}

func (c *cluster) deleteTopic(seenBy ...*broker) {
	c.removeTopic(orders.TopicID)
	for _, b := range seenBy {
		b.tasks.TopicsDeleted(orders.TopicID)
	}
}

func TestDeletedTopicIsRemovedByOneBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, follower := newRemotePair(t)
		before := c.records
		c.deleteTopic(leader.b, follower.b)
		pass(soon)
		c.wantSegments()
		pass(3 * interval)
		if got := c.records - before; got != 1+2*3 {
			t.Errorf("the catalog has got %d records, want the mark and two for each segment", got)
		}
		if stats := leader.b.tasks.Stats(); len(stats.Topics) > 0 || len(stats.Partitions) > 0 || stats.Total.DeleteRequests != 3 {
			t.Errorf("the figures are %+v, want three deletions and no topic", stats)
		}
	})
}

func TestATopicDeletionSurvivesABrokerCrashAtEachStep(t *testing.T) {
	for _, point := range append([]string{"after MarkDeleted"}, deletePoints...) {
		inBubble(t, point, func(t *testing.T) {
			c, leader, follower := newRemotePair(t)
			follower.b.stop()
			leader.b.holdAt(point)
			c.deleteTopic(leader.b)
			pass(soon)
			leader.b.stop()
			// The follower must finish deleting the remote segments, although it has missed the
			// topic's deletion, and does not lead __remote_log_metadata.
			follower.b.start()
			pass(2*interval + soon)
			c.wantSegments()
		})
	}
}

func TestDeletionOfATopicOutlastsAnOutageAndARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, follower := newRemotePair(t)
		follower.b.stop()
		leader.b.holdAt("Allow")
		c.deleteTopic(leader.b)
		pass(soon)
		leader.b.stop()
		c.wantSegments("0-9", "10-19", "20-29")
		leader.b.setHook(nil)
		leader.b.start()
		pass(interval + soon)
		c.wantSegments()
	})
}

func TestTopicThatTheMetadataMerelyLacksKeepsItsSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := newRemotePair(t)
		c.removeTopic(orders.TopicID)
		pass(24 * time.Hour)
		c.wantSegments("0-9", "10-19", "20-29")
		leader.b.wantProblems(health.RemoteTopicUnknown)
	})
}

func TestTopicThatExistsAgainKeepsItsSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := newRemotePair(t)
		leader.check(leader.b.MarkDeleted(t.Context(), orders))
		pass(5 * time.Minute)
		c.wantSegments("0-9", "10-19", "20-29")
	})
}

func TestTopicThatAReadingClusterDeletesIsKeptAfterItsTakeover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, follower := newRemotePair(t)
		brokers := []*broker{leader.b, follower.b}
		for _, b := range brokers {
			b.failAt("Allow", owner.ErrNotOwner)
		}
		c.deleteTopic(brokers...)
		pass(3 * interval)
		for _, b := range brokers {
			b.setHook(nil)
		}
		pass(time.Hour)
		c.wantSegments("0-9", "10-19", "20-29")
	})
}

func TestCopyThatEndsAfterItsTopicWasDeletedIsRemoved(t *testing.T) {
	for _, point := range copyPoints[:5] {
		inBubble(t, point, func(t *testing.T) {
			c := newCluster(t)
			other := c.addBroker()
			// This broker never learns of the deletion.
			b := c.addBroker()
			stale := b.addReplica(orders)
			b.stop()
			b.start(func(o *Options) {
				o.TopicExists = func(metadata.UUID) bool { return true }
				o.Replicas = func() []Replica { return []Replica{stale} }
			})
			release := b.holdAt(point)
			stale.lead(1)
			produce(1, 1, stale)
			pass(soon)
			c.deleteTopic(other)
			pass(soon)
			release()
			pass(soon)
			b.stop()
			pass(interval)
			c.wantSegments()
		})
	}
}

func TestForgottenDeletionIsFinishedWithoutALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, follower := newRemotePair(t)
		leader.setRole(Role{Epoch: 2})
		follower.b.holdAt("before Delete")
		follower.lead(2)
		follower.configure(expireOld)
		pass(soon)
		follower.b.stop()
		c.wantSegments("0-9 deleting", "10-19 deleting", "20-29")
		pass(forgottenAfter + interval)
		c.wantSegments("20-29")
	})
}

func TestManySegmentsAreDeletedInBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		b := c.addBroker()
		for i := range int64(3*deletionBatch + 1) {
			s := remote(10*i, 10*i+9, 1)
			if err := c.apply(catalog.AddSegment, withState(s, tiered.CopyStarted)); err != nil {
				t.Fatal(err)
			}
		}
		c.deleteTopic(b)
		pass(soon)
		c.wantSegments()
		if got := c.store.Count(storetest.OpDelete); got != 2*4 {
			t.Errorf("the deletion took %d requests, want two for each of four batches", got)
		}
	})
}

func TestDeletionEndsAlthoughNoWholeBatchGetsThrough(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, follower := newPair(t)
		produce(1, 20, leader, follower)
		pass(soon)
		c.store.SetPageSize(1)
		leader.b.store.SetFaults(func(r storetest.Request) storetest.Fault {
			if r.Op == storetest.OpDelete && c.store.Count(storetest.OpDelete)%10 == 0 {
				return storetest.Fault{Err: storetest.ErrThrottled}
			}
			return storetest.Fault{}
		})
		leader.configure(switchOff)
		pass(2 * time.Minute)
		c.wantSegments()
	})
}

func TestDeletionOfATopicIsRecordedWhileAllExpirersHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		b := c.addBroker(func(o *Options) { o.Expirers = func() int { return 1 } })
		for i := range int32(5) {
			r := b.addReplica(tiered.Partition{Topic: orders.Topic, TopicID: orders.TopicID, Index: i})
			r.lead(1)
			produce(1, 1, r)
		}
		pass(soon)
		b.holdAt("before Delete")
		b.replicas[0].check(b.replicas[0].RaiseStart(10, 1))
		pass(soon)
		c.deleteTopic(b)
		pass(soon)
		b.stop()
		b.setHook(nil)
		b.start()
		pass(interval + soon)
		c.wantSegments()
	})
}

// A cluster deletes a topic while it does not own the remote store's prefix, as after a recovery
// drill. A moment later it becomes the owner. It must not delete the topic's remote segments then.
func TestNoBrokerRemembersADeletionFromBeforeItsClusterOwnedThePrefix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, follower := newRemotePair(t)
		leader.b.failAt("Allow", owner.ErrNotOwner)
		follower.b.failAt("Allow", owner.ErrNotOwner)
		c.deleteTopic(leader.b, follower.b)
		pass(time.Second)
		leader.b.setHook(nil)
		follower.b.setHook(nil)
		pass(10 * interval)
		c.wantSegments("0-9", "10-19", "20-29")
	})
}
