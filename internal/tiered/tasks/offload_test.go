package tasks

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/owner"
)

// newCopiedPair returns a leader and a follower with three segments. The segments were uploaded to
// the remote store an hour ago, and are still on both disks.
func newCopiedPair(t *testing.T) (c *cluster, leader, follower *testReplica) {
	c, leader, follower = newPair(t)
	produce(1, 3, leader, follower)
	pass(time.Hour)
	return c, leader, follower
}

func (c *cluster) emptyStore() {
	for _, key := range c.store.Keys("") {
		c.store.Remove(key)
	}
}

func TestLocalSegmentStaysUntilItsLostCopyIsMadeAgain(t *testing.T) {
	losses := map[string]func(c *cluster, key string){
		"missing": func(c *cluster, key string) { c.store.Remove(key) },
		"archived": func(c *cluster, key string) {
			for _, b := range c.brokers {
				b.store.SetFaults(func(r storetest.Request) storetest.Fault {
					if r.Op == storetest.OpGet && r.Key == key {
						return storetest.Fault{Err: objstore.ErrArchived}
					}
					return storetest.Fault{}
				})
			}
		},
		"cut short": func(c *cluster, key string) {
			content, _ := c.store.Bytes(key)
			c.store.SetBytes(key, content[:len(content)-2])
		},
	}
	for name, lose := range losses {
		for i, object := range []string{"records", "indexes", "manifest"} {
			inBubble(t, object+" "+name, func(t *testing.T) {
				c, leader, follower := newCopiedPair(t)
				lose(c, leader.b.bucket.Keys(c.view(orders).At(1)).All()[i])
				follower.trim()
				pass(time.Minute)
				follower.wantLocalStart(10)
				follower.b.wantProblems(health.RemoteCopiesNotFound)

				leader.trim()
				pass(2 * interval)
				c.wantSegments("0-9", "10-19", "20-29")
				leader.check(leader.b.bucket.Verify(t.Context(), c.view(orders).At(1)))
				for _, r := range []*testReplica{leader, follower} {
					r.wantStart(0)
					r.wantLocalStart(30)
					r.b.wantProblems()
				}
			})
		}
	}
}

func TestARenewalSurvivesALeaderRestartAtEachStep(t *testing.T) {
	for _, point := range []string{"after Add", "after Upload", "after CopyFinished", "after DeleteStarted", "after Delete"} {
		inBubble(t, point, func(t *testing.T) {
			c, leader, _ := newCopiedPair(t)
			c.emptyStore()
			leader.b.holdAt(point)
			leader.trim()
			leader.b.stop()
			leader.b.setHook(nil)
			leader.b.start()
			pass(2 * interval)
			leader.wantStart(0)
			leader.wantLocalStart(30)
			leader.b.wantProblems()
			for s := range c.view(orders).All() {
				leader.check(leader.b.bucket.Verify(t.Context(), s))
			}
		})
	}
}

func TestLostCopyStaysListedIfTheLeaderHasOnlyAPartOfIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, old, next := newPair(t)
		produce(1, 3, old)
		next.append(1, 5)
		next.seal()
		next.append(1, 5+segmentRecords)
		next.seal()
		produce(1, 1, next)
		pass(soon)
		_, err := next.log.DeleteSeen(log.SeenCopies{End: 5, LastEpoch: 1, Until: time.Now()})
		next.check(err)
		old.b.stop()
		c.emptyStore()
		next.lead(2)
		pass(time.Hour)
		c.wantCatalog("0-9", "20-29", "5-19")
		next.wantStart(0)
		next.b.wantProblems(health.RemoteCopiesNotFound)

		// Raise the log start offset past the lost records, as the reported health problem advises.
		next.check(next.RaiseStart(5, 2))
		pass(4 * interval)
		next.wantLocalStart(30)
		next.b.wantProblems()
	})
}

func TestNoLocalSegmentGoesWithoutTheStoreTheClaimAndTheCatalog(t *testing.T) {
	for point, err := range map[string]error{"before Probe": errFailing, "Allow": owner.ErrNotOwner, "Sync": errFailing} {
		inBubble(t, point, func(t *testing.T) {
			c, leader, _ := newCopiedPair(t)
			leader.b.failAt(point, err)
			leader.trim()
			pass(time.Minute)
			leader.wantLocalStart(0)
			leader.b.setHook(nil)
			pass(2 * interval)
			leader.wantLocalStart(30)
			if puts := c.store.Count(storetest.OpPut); puts != 9 {
				t.Errorf("%d objects were uploaded, want each of the 9 once", puts)
			}
		})
	}
}

func TestCopyThatIsLostDuringAnyWaitForTheCatalogKeepsItsLocalSegment(t *testing.T) {
	for lostAt := range int32(3) {
		synctest.Test(t, func(t *testing.T) {
			c, _, follower := newCopiedPair(t)
			var syncs atomic.Int32
			var localStart atomic.Int64
			follower.b.setHook(func(ctx context.Context, point string) error {
				if point != "Sync" {
					return nil
				}
				if syncs.Add(1) == lostAt+1 {
					localStart.Store(follower.log.LocalStartOffset())
					c.emptyStore()
				}
				clock.Sleep(ctx, 2*ProbeValidity)
				return nil
			})
			follower.trim()
			pass(time.Minute)
			follower.wantLocalStart(localStart.Load())
		})
	}
}

func TestAProbeCountsOnlyForItsOwnSegment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _, follower := newCopiedPair(t)
		follower.b.setHook(func(_ context.Context, point string) error {
			if point == "after Probe" {
				c.emptyStore()
			}
			return nil
		})
		follower.trim()
		pass(time.Minute)
		follower.wantLocalStart(10)
	})
}

func TestCopyThatReplacesALostOneIsNotTakenForNeedless(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := newCopiedPair(t)
		c.emptyStore()
		release := leader.b.holdAt("after Add")
		leader.trim()
		pass(soon)
		during := c.view(orders)
		release()
		pass(2 * interval)
		leader.wantLocalStart(30)
		due, err := leader.b.tasks.unneededSegments(t.Context(), orders, during)
		if during.Len() != 4 || len(due) > 0 || err != nil {
			t.Errorf("a late plan from a view of %d copies deletes %v with the error %v, want 4 copies and no deletion",
				during.Len(), due, err)
		}
	})
}

func TestUnfinishedUploadIsKeptWhileTheFinishedOneIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := newCopiedPair(t)
		c.emptyStore()
		release := leader.b.holdAt("after Add")
		defer release()
		leader.trim()
		pass(soon)
		// A broker never deletes the segment that it uploaded last, which would make this test pass
		// trivially. Pretend that another leader made the upload.
		leader.b.tasks.partition(orders).newestCopy.Store(nil)
		view := c.view(orders)
		due, err := leader.b.tasks.unneededSegments(t.Context(), orders, view)
		if view.Len() != 4 || len(due) > 0 || err != nil {
			t.Errorf("of %d copies, %v are to be deleted, with the error %v; want 4 copies and no deletion", view.Len(), due, err)
		}
	})
}

func TestCatalogThatIsAlwaysSlowKeepsNoLocalSegment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, follower := newCopiedPair(t)
		follower.b.setHook(func(ctx context.Context, point string) error {
			if point == "Sync" {
				clock.Sleep(ctx, 2*ProbeValidity)
			}
			return nil
		})
		follower.trim()
		pass(time.Minute)
		follower.wantLocalStart(30)
	})
}

func TestStoreThatLosesEverythingGetsNoFurtherFinishedCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := newCopiedPair(t)
		leader.b.failAt("before Probe", objstore.ErrNotFound)
		leader.trim()
		pass(10 * time.Minute)
		leader.wantLocalStart(0)
		c.wantSegments("0-9", "10-19", "20-29")
	})
}

func TestSlowStoreDelaysLocalRetentionButDoesNotStopIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, leader, _ := newCopiedPair(t)
		leader.b.store.SetFaults(func(storetest.Request) storetest.Fault { return storetest.Fault{Delay: 20 * time.Second} })
		leader.trim()
		pass(4 * time.Minute) // verifying each remote segment takes a minute
		leader.wantLocalStart(30)
	})
}

// laggingCatalog returns outdated metadata about remote segments until the test lets it catch up.
type laggingCatalog struct {
	*broker
	old atomic.Pointer[catalog.View]
}

func (l *laggingCatalog) View(id tiered.Partition) (catalog.View, error) {
	if old := l.old.Load(); old != nil {
		return *old, nil
	}
	return l.broker.View(id)
}

func (l *laggingCatalog) Sync(context.Context, tiered.Partition) error {
	l.old.Store(nil)
	return nil
}

func TestFollowerThatHasMissedASwitchReadsTheCatalogBeforeItDeletes(t *testing.T) {
	for name, missed := range map[string]func(c *cluster, f facts) error{
		"a notice": func(c *cluster, f facts) error {
			return c.apply(catalog.AddSegment, describeNotice(f, ident.NewUUID()))
		},
		"a deletion": func(c *cluster, f facts) error {
			return c.apply(catalog.UpdateSegment, withState(f.view.At(0), tiered.DeleteStarted))
		},
	} {
		inBubble(t, name, func(t *testing.T) {
			c, leader, follower := newCopiedPair(t)
			leader.b.stop()
			follower.b.stop()
			lagging := &laggingCatalog{broker: follower.b}
			follower.b.start(func(o *Options) { o.Catalog = lagging })
			pass(soon)
			f, _ := follower.b.tasks.readFacts(follower, c.view(orders))
			lagging.old.Store(&f.view)
			follower.check(missed(c, f))
			follower.trim()
			follower.wantLocalStart(0)
		})
	}
}

func TestLoweredRetentionFreesTheDiskWhileTheStoreHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, leader, _ := newCopiedPair(t)
		leader.trim()
		leader.b.holdAt("Allow")
		produce(1, 4, leader)
		pass(time.Minute)
		produce(1, 1, leader)
		leader.configure(func(c *log.Config) { c.RetentionBytes = 3 * leader.segmentBytes() })
		pass(soon)
		leader.wantStart(50)
		leader.configure(func(c *log.Config) { c.RetentionMs = 30_000 })
		pass(soon)
		leader.wantStart(70)
		leader.trim()
		if got := leader.log.Segments(); got != 2 {
			t.Errorf("the disk has %d segments, want 2", got)
		}
	})
}

func TestEndOfAnIdlePartitionIsCopiedAfterSegmentMs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := newPair(t)
		leader.configure(func(c *log.Config) { c.SegmentMs = time.Hour.Milliseconds() })
		leader.append(1, 3)
		leader.log.SetHighWatermark(3)
		pass(time.Hour - soon)
		c.wantSegments()
		pass(2 * interval)
		c.wantSegments("0-2")
	})
}

// A follower has replicated a compacted log, so its leader epochs differ from those of the remote
// segments: epoch 2 is missing, and the others start at later offsets. It must still accept the
// remote segments as copies of its log, and delete its local segments.
func TestFollowerOfAOnceCompactedLogCountsOnTheCopies(t *testing.T) {
	for name, offsets := range map[string][]int64{"a record of the first epoch is left": {9, 35, 39}, "none is left": {35, 39}} {
		inBubble(t, name, func(t *testing.T) {
			c, leader, follower := newPair(t)
			leader.lead(3)
			for _, epoch := range []int32{1, 2, 3, 3} {
				produce(epoch, 1, leader)
			}
			for _, offset := range offsets {
				batch := record.NewBuilder(record.BuilderOptions{BaseOffset: offset, LeaderEpoch: leader.log.EpochForOffset(offset)})
				batch.Append(time.Now().UnixMilli(), []byte("key"), []byte("value"))
				_, err := follower.log.AppendFollower(batch.Build())
				follower.check(err)
			}
			follower.seal()
			follower.log.SetHighWatermark(40)
			pass(soon)
			follower.trim()
			follower.wantLocalStart(40)

			leader.b.stop()
			follower.lead(4)
			pass(5 * time.Minute)
			follower.b.wantProblems()
			c.wantSegments("0-9", "10-19", "20-29", "30-39")
		})
	}
}

func TestFollowerWhoseEpochsDifferAtTheEndOfACopyReportsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, leader, follower := newPair(t)
		leader.lead(3)
		// The leader's log has no records of epoch 2, as if compaction had removed them. The
		// follower's log has some.
		produce(1, 2, leader)
		produce(1, 1, follower)
		produce(2, 1, follower)
		produce(3, 1, leader, follower)
		pass(soon)
		follower.trim()
		pass(2 * time.Minute)
		follower.wantLocalStart(10)
		follower.b.wantProblems(health.RemoteCopiesNotFound)

		leader.b.stop()
		// Make this replica the leader, as an operator is advised to do for the problem reported
		// above.
		follower.lead(4)
		pass(2 * interval)
		follower.trim()
		follower.wantLocalStart(30)
	})
}

func TestFollowerThatNeverBecomesAWriterReportsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, follower := newCopiedPair(t)
		follower.b.failAt("Allow", owner.ErrWaiting)
		follower.trim()
		pass(2 * time.Minute)
		follower.b.wantProblems(health.RemoteCopyFailing)
	})
}
