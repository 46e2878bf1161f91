package tasks

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/storage/log"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/owner"
	"gregor/test/kit"
)

var copyPoints = []string{"before Add", "after Add", "before Upload", "after Upload", "before CopyFinished", "after CopyFinished"}

// inBubble runs a subtest on a simulated clock.
func inBubble(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

func TestSegmentIsCopiedSoonAfterItIsSealedAndCommitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, follower := newPair(t)
		produce(1, 2, leader, follower)
		leader.append(1, segmentRecords)
		leader.seal()
		leader.append(1, 1)
		pass(soon)
		c.wantSegments("0-9", "10-19")
		leader.wantCopied(20)
		follower.wantCopied(20)

		leader.log.SetHighWatermark(31)
		pass(soon)
		c.wantSegments("0-9", "10-19", "20-29")
		follower.wantCopied(20)
		produce(1, 1, follower)
		pass(soon)
		follower.wantCopied(30)
		for s := range c.view(orders).All() {
			leader.check(leader.b.bucket.Verify(t.Context(), s))
		}
		leader.b.wantProblems()
	})
}

func TestNothingCountsAsCopiedBeforeTheCatalogHasCommittedIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, follower := newPair(t)
		release := leader.b.holdAt("before CopyFinished")
		produce(1, 1, leader, follower)
		pass(soon)
		c.wantSegments("0-9 started")
		leader.wantCopied(0)
		follower.wantCopied(0)
		release()
		pass(soon)
		leader.wantCopied(10)
		follower.wantCopied(10)
	})
}

func TestACopySurvivesALeaderCrashAtEachStep(t *testing.T) {
	for _, point := range copyPoints {
		for _, successor := range []string{"another broker", "the same broker"} {
			inBubble(t, point+"/"+successor, func(t *testing.T) {
				c, leader, follower := newPair(t)
				leader.b.holdAt(point)
				produce(1, 2, leader, follower)
				pass(soon)
				leader.b.stop()
				if point != "after CopyFinished" {
					follower.wantCopied(0)
				}

				next := follower
				if successor == "the same broker" {
					next = leader
					leader.b.setHook(nil)
					leader.b.start()
				}
				next.lead(2)
				pass(soon)
				c.wantSegments("0-9", "10-19")
				follower.wantCopied(20)
				next.b.wantProblems()
			})
		}
	}
}

func TestACopySurvivesAFailureAtEachStep(t *testing.T) {
	for _, point := range append([]string{"Sync", "Allow"}, copyPoints...) {
		inBubble(t, point, func(t *testing.T) {
			c, leader, follower := newPair(t)
			var failed atomic.Bool
			leader.b.setHook(func(_ context.Context, reached string) error {
				if reached == point && !failed.Swap(true) {
					return errFailing
				}
				return nil
			})
			produce(1, 2, leader, follower)
			pass(soon)
			c.wantSegments("0-9", "10-19")
			leader.b.wantProblems()
			stats := leader.b.tasks.Stats().Total
			if !failed.Load() || stats.CopyBytes != 2*leader.segmentBytes() {
				t.Errorf("failed: %v; the counters are %+v, want the bytes of two segments", failed.Load(), stats)
			}
		})
	}
}

func TestUploadIsCleanedUpAfterEachFaultOfTheStore(t *testing.T) {
	faults := map[string]storetest.Fault{"error": {Err: storetest.ErrDown}, "lost answer": {LoseAnswer: true}, "cut": {Cut: true}}
	for name, fault := range faults {
		for object := range int32(3) {
			inBubble(t, name, func(t *testing.T) {
				c, leader, _ := newPair(t)
				var puts atomic.Int32
				leader.b.store.SetFaults(func(r storetest.Request) storetest.Fault {
					if r.Op == storetest.OpPut && puts.Add(1) == object+1 {
						return fault
					}
					return storetest.Fault{}
				})
				produce(1, 1, leader)
				pass(soon)
				c.wantSegments("0-9")
				if got := leader.b.tasks.Stats().Topics["orders"]; got.CopyErrors != 1 || got.CopyRequests != 2 || got.DeleteRequests != 1 {
					t.Errorf("the counters are %+v, want two copies, one error and one deletion", got)
				}
			})
		}
	}
}

func TestCopyWhoseLastRecordIsInDoubtIsNotDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, follower := newPair(t)
		leader.b.failAt("before CopyFinished", errFailing)
		produce(1, 1, leader, follower)
		pass(10 * time.Minute)
		c.wantSegments("0-9 started")

		// The next leader cannot upload the segment itself. It must keep the unfinished upload,
		// because the old leader's CopyFinished record may still arrive.
		follower.b.failAt("before Add", errFailing)
		leader.setRole(Role{Epoch: 2})
		follower.lead(2)
		pass(10 * time.Minute)
		c.wantSegments("0-9 started")
	})
}

func TestFormerLeaderThatStillUploadsLeavesNoObject(t *testing.T) {
	for _, point := range copyPoints[:5] {
		inBubble(t, point, func(t *testing.T) {
			c, former, next := newPair(t)
			release := former.b.holdAt(point)
			produce(1, 1, former, next)
			pass(soon)
			next.lead(2)
			pass(soon)
			c.wantSegments("0-9")

			release()
			pass(soon)
			if point == "before Add" && c.view(orders).Len() == 2 {
				// The former leader finished its duplicate upload before the new leader noticed it.
				c.wantSegments("0-9", "0-9")
			} else {
				c.wantSegments("0-9")
			}
			former.wantCopied(10)
			next.wantCopied(10)
		})
	}
}

func TestBrokerThatStopsLeadingCancelsItsUploadAndCleansUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := newPair(t)
		leader.b.holdAt("after Upload")
		produce(1, 1, leader)
		pass(soon)
		c.wantSegments("0-9 started")
		leader.setRole(Role{Epoch: 2})
		pass(soon)
		c.wantSegments()
		leader.b.wantProblems()
	})
}

func TestNewLeaderGoesOnInTheMiddleOfItsOwnSegment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, follower := newPair(t)
		produce(1, 2, leader)
		follower.append(1, 15)
		follower.seal()
		follower.append(1, 5)
		pass(soon)
		leader.b.stop()
		follower.lead(2)
		produce(2, 1, follower)
		pass(soon)
		c.wantSegments("0-9", "10-19", "15-29")
		follower.wantCopied(30)
	})
}

func TestNewLeaderCountsMoreAsCopiedWhenItsHighWatermarkRises(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, leader, follower := newPair(t)
		produce(1, 2, leader)
		follower.append(1, 20)
		follower.log.SetHighWatermark(15)
		pass(soon)
		leader.b.stop()
		follower.lead(2)
		pass(soon)
		follower.wantCopied(15)
		follower.log.SetHighWatermark(20)
		pass(soon)
		follower.wantCopied(20)
	})
}

func TestLongOutageOfTheStoreCostsFewRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions = 100
		c := newCluster(t)
		b := c.addBroker(func(o *Options) { o.Copiers = func() int { return 1 } })
		b.failAt("before Upload", errFailing)
		for i := range int32(partitions) {
			r := b.addReplica(tiered.Partition{Topic: orders.Topic, TopicID: orders.TopicID, Index: i})
			r.lead(1)
			produce(1, 1, r)
		}
		outage := time.Duration(kit.Size(5, 60)) * time.Minute
		pass(outage)
		if most := 3 * (2*partitions + int(outage/outageRetry)); c.records > most {
			t.Errorf("the catalog has got %d records, want at most %d", c.records, most)
		}
		failing := slices.DeleteFunc(b.board.Problems(), func(p health.Problem) bool { return p.Kind != health.RemoteCopyFailing })
		if len(failing) != partitions || time.Since(failing[0].Since) < outage-soon || failing[0].Detail != errFailing.Error() {
			t.Errorf("%d partitions are failing, the first with %+v; want all, since the beginning", len(failing), failing[:1])
		}

		b.setHook(nil)
		pass(2 * interval)
		for _, r := range b.replicas {
			r.wantCopied(10)
		}
		b.wantProblems()
	})
}

func TestIdleBrokerMakesNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, follower := newPair(t)
		produce(1, 3, leader, follower)
		pass(soon)
		if got := c.store.Count(); got != 3*3+2*3 {
			t.Errorf("three segments took %d requests, want three each, and three for each broker to look at one", got)
		}
		before := c.store.Count()
		refuse := func(_ context.Context, point string) error {
			if point != "View" {
				t.Errorf("an idle broker has reached %q", point)
			}
			return nil
		}
		leader.b.setHook(refuse)
		follower.b.setHook(refuse)
		pass(20 * time.Minute)
		if got := c.store.Count() - before; got != 0 {
			t.Errorf("idle brokers have made %d requests", got)
		}
	})
}

func TestCopiesTakeTurnsWithinTheSizeOfTheirPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		var size, running, most atomic.Int32
		size.Store(2)
		b := c.addBroker(func(o *Options) { o.Copiers = func() int { return int(size.Load()) } })
		b.setHook(func(_ context.Context, point string) error {
			if point == "before Upload" {
				now := running.Add(1)
				c.locked(func() { most.Store(max(most.Load(), now)) })
				time.Sleep(10 * time.Second)
				running.Add(-1)
			}
			return nil
		})
		for i := range int32(6) {
			r := b.addReplica(tiered.Partition{Topic: orders.Topic, TopicID: orders.TopicID, Index: i})
			produce(1, 4, r)
			r.lead(1)
		}
		pass(30*time.Second + soon)
		for _, r := range b.replicas {
			r.wantCopied(10)
		}
		if idle := b.tasks.Stats().CopiersIdle; most.Load() != 2 || idle != 0 {
			t.Errorf("%d copies ran at once, and the idle share is %v; want 2 and 0", most.Load(), idle)
		}
		size.Store(5)
		pass(time.Minute)
		if idle := b.tasks.Stats().CopiersIdle; most.Load() != 5 || idle != 1 {
			t.Errorf("after the pool has grown, %d copies ran at once, and the idle share is %v; want 5 and 1", most.Load(), idle)
		}
	})
}

func TestQuotaHoldsForSegmentsLargerThanItsWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		var limit atomic.Int64
		r := c.addBroker(func(o *Options) { o.CopyBytesPerSecond = limit.Load }).addReplica(orders)
		produce(1, 5, r)
		limit.Store(r.segmentBytes() / 70) // the quota allows one segment upload every 70 seconds
		r.lead(1)
		pass(100 * time.Second)
		c.wantSegments("0-9", "10-19")
		stats := r.b.tasks.Stats()
		if lag := stats.Partitions[0]; stats.ThrottleMax < 30*time.Second ||
			lag.CopyLagSegments != 3 || lag.CopyLagBytes != 3*r.segmentBytes() {
			t.Errorf("the figures are %+v, want a long wait and a lag of three segments", stats)
		}
		r.b.wantProblems(health.RemoteCopyBehind)

		limit.Store(0)
		pass(soon)
		r.wantCopied(50)
		r.b.wantProblems()
	})
}

func TestUploadsObeyTheirRateLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		const bytesPerSecond = 50
		r := c.addBroker(func(o *Options) { o.UploadBytesPerSecond = bytesPerSecond }).addReplica(orders)
		produce(1, 1, r)
		r.lead(1)
		pass(time.Duration(r.segmentBytes()/bytesPerSecond-1) * time.Second)
		r.wantCopied(0)
		pass(soon)
		r.wantCopied(10)
	})
}

func TestDelayedCopyIsMadeWhenItsTimeHasCome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := newPair(t)
		leader.configure(func(c *log.Config) {
			c.Tiering.CopyLagMs = 5 * 60_000
			c.Tiering.LocalRetentionBytes = -1
		})
		produce(1, 1, leader)
		pass(5*time.Minute - time.Second)
		c.wantSegments()
		leader.b.wantProblems()
		pass(interval + time.Second)
		c.wantSegments("0-9")
	})
}

func TestClusterThatLosesItsPrefixDuringAnUploadWritesNoObject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := newPair(t)
		leader.b.setHook(func(_ context.Context, point string) error {
			if point == "before Upload" {
				leader.b.failAt("Allow", owner.ErrNotOwner)
			}
			return nil
		})
		produce(1, 2, leader)
		pass(5 * time.Minute)
		if keys := c.store.Keys(""); len(keys) > 0 || c.records != 1 || c.store.Count(storetest.OpDelete) > 0 {
			t.Errorf("the store has %q, and the catalog %d records; want no object, no deletion, and the first record alone",
				keys, c.records)
		}
	})
}

func TestBrokerWithAnotherStoreKeepsItsSegmentsAndDoesNotGoOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		leader := c.addBroker().addReplica(orders)
		other := storetest.NewMemory()
		follower := c.addBrokerOn(other).addReplica(orders)
		leader.lead(1)
		produce(1, 2, leader, follower)
		pass(soon)
		follower.trim()
		pass(time.Minute)
		follower.wantLocalStart(0)
		follower.b.failAt("Allow", owner.ErrOtherStore)
		follower.b.wantProblems(health.RemoteCopiesNotFound)

		leader.b.stop()
		follower.lead(2)
		produce(2, 1, follower)
		pass(time.Minute)
		c.wantSegments("0-9", "10-19")

		for _, key := range c.store.Keys("") {
			content, _ := c.store.Bytes(key)
			other.SetBytes(key, content)
		}
		follower.b.setHook(nil)
		pass(2 * interval)
		follower.wantCopied(30)
		follower.b.wantProblems()
	})
}

func TestTooMuchCustomMetadataStopsTheCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		b := c.addBroker(func(o *Options) { o.MaxCustomBytes = 8 })
		b.bucket = layout.New(b.store, layout.Options{Prefix: "p/", CustomFields: []layout.CustomField{layout.ObjectKey}})
		r := b.addReplica(orders)
		r.lead(1)
		produce(1, 2, r)
		pass(5 * time.Minute)
		c.wantSegments()
		if puts := c.store.Count(storetest.OpPut); puts != 3 {
			t.Errorf("%d objects were uploaded, want those of one segment", puts)
		}
		b.wantProblems(health.RemoteCopyBehind, health.RemoteCopyFailing)
	})
}

func TestRecordsCountAsCopiedOnlyWhileTheCatalogIsLoaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, follower := newPair(t)
		follower.b.failAt("View", errFailing)
		produce(1, 1, leader, follower)
		pass(soon)
		c.wantSegments("0-9")
		follower.wantCopied(0)
		follower.b.setHook(nil)
		pass(soon)
		follower.wantCopied(10)
		follower.b.failAt("View", errFailing)
		pass(soon)
		follower.wantCopied(0)
	})
}

func TestCloseDoesNotWaitForAStoreThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := newPair(t)
		leader.b.store.SetFaults(func(storetest.Request) storetest.Fault { return storetest.Fault{Hang: true} })
		produce(1, 1, leader)
		pass(soon)
		c.wantCatalog("0-9 started")
		began := time.Now()
		leader.b.stop()
		if took := time.Since(began); took > 0 {
			t.Errorf("Close took %v", took)
		}
	})
}

func TestOldUploadsAreAbortedOnlyByTheOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		var ages []time.Duration
		b := c.addBroker(func(o *Options) {
			o.Interval = time.Hour
			o.AbortUploads = func(_ context.Context, before time.Time) (int, error) {
				c.locked(func() { ages = append(ages, time.Since(before)) })
				return 0, nil
			}
		})
		r := b.addReplica(orders)
		r.lead(1)
		produce(1, 1, r)
		pass(firstAbort + time.Second)
		c.removeTopic(orders.TopicID)
		b.failAt("Allow", owner.ErrNotOwner)
		pass(2 * abortInterval)
		if !slices.Equal(ages, []time.Duration{uploadAge}) {
			t.Errorf("uploads of the ages %v were aborted, want once those of a day", ages)
		}
	})
}
