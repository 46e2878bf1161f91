package tasks

import (
	"testing"
	"testing/synctest"

	"gregor/internal/storage/log"
	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

// withInterruptedDeletion returns a leader whose records are all in the remote store. It also
// returns a duplicate upload of the first segment, which is in the state DeleteStarted.
func withInterruptedDeletion(t *testing.T, before func(c *cluster, leader *testReplica)) (*cluster, *testReplica, tiered.Segment) {
	c, leader, _ := newCopiedPair(t)
	source, err := leader.log.OpenSegment(0)
	leader.check(err)
	spare := describeCopy(orders, source)
	// With a low id, this duplicate is deleted before the other upload of the same segment.
	spare.ID[0] = 0
	_, err = leader.b.bucket.Upload(t.Context(), spare, source)
	leader.check(err)
	source.Records.Close()
	leader.trim()
	pass(2 * interval)
	leader.wantLocalStart(30)
	before(c, leader)
	leader.check(c.apply(catalog.AddSegment, spare))
	leader.check(c.apply(catalog.UpdateSegment, withState(spare, tiered.DeleteStarted)))
	return c, leader, spare
}

func TestInterruptedDeletionSparesTheOnlyCopy(t *testing.T) {
	for name, meanwhile := range map[string]func(b *broker, spare tiered.Segment){
		"of another process": func(*broker, tiered.Segment) {},
		"of this process":    func(b *broker, spare tiered.Segment) { b.tasks.abandon(spare) },
		"beside a notice": func(b *broker, notice tiered.Segment) {
			copy(notice.ID[len(notice.ID)-len(noticeSuffix):], noticeSuffix)
			b.tasks.abandon(notice)
		},
		"archived": func(b *broker, spare tiered.Segment) {
			b.store.SetFaults(func(r storetest.Request) storetest.Fault {
				if r.Op == storetest.OpGet && r.Key == b.bucket.Keys(spare).Log {
					return storetest.Fault{Err: objstore.ErrArchived}
				}
				return storetest.Fault{}
			})
		},
	} {
		inBubble(t, name, func(t *testing.T) {
			var key string
			var records []byte
			c, leader, spare := withInterruptedDeletion(t, func(c *cluster, leader *testReplica) {
				key = leader.b.bucket.Keys(c.view(orders).At(0)).Log
				records, _ = c.store.Bytes(key)
				c.store.Remove(key)
			})
			meanwhile(leader.b, spare)
			pass(2 * forgottenAfter)
			leader.b.store.SetFaults(nil)
			leader.check(leader.b.bucket.Verify(t.Context(), spare))

			c.store.SetBytes(key, records)
			pass(2 * interval)
			c.wantSegments("0-9", "10-19", "20-29")
		})
	}
}

func TestCopiesThatCannotBeDecryptedStillExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, _ := withInterruptedDeletion(t, func(c *cluster, _ *testReplica) {
			for _, b := range c.brokers {
				b.failAt("before Probe", layout.ErrNoKey)
			}
		})
		leader.configure(func(c *log.Config) { c.RetentionMs = 1 })
		pass(2 * forgottenAfter)
		c.wantSegments()
	})
}

// A broker abandons the upload of a segment, and a probe of the store fails. Another broker then
// records the segment as deleted. The first broker must still delete the objects, because its
// upload may have finished after the other broker's deletion.
func TestAbandonedCopyIsNotForgottenAfterAFailedProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, spare := withInterruptedDeletion(t, func(_ *cluster, leader *testReplica) {
			leader.b.failAt("before Probe", storetest.ErrDown)
		})
		leader.b.tasks.abandon(spare)
		pass(soon)
		leader.check(c.apply(catalog.UpdateSegment, withState(spare, tiered.DeleteFinished)))
		pass(2 * forgottenAfter)
		if left := c.store.Keys(leader.b.bucket.Keys(spare).Log); len(left) > 0 {
			t.Errorf("%v stays without an entry in the catalog", left)
		}
	})
}

// withUnfinishedRenewal returns a leader whose first segment has vanished from the remote store.
// The leader has uploaded the segment again, and is blocked just before it records CopyFinished.
func withUnfinishedRenewal(t *testing.T) (leader, follower *testReplica, putBack, finish func()) {
	c, leader, follower := newCopiedPair(t)
	key := leader.b.bucket.Keys(c.view(orders).At(0)).Log
	records, _ := c.store.Bytes(key)
	c.store.Remove(key)
	finish = leader.b.holdAt("before CopyFinished")
	leader.trim()
	pass(soon)
	return leader, follower, func() { c.store.SetBytes(key, records) }, finish
}

func TestRenewalKeepsItsCopyAlthoughTheLostOneShowsUpForAMoment(t *testing.T) {
	for name, meanwhile := range map[string]func(leader *testReplica){
		"to its leader": func(leader *testReplica) { leader.b.tasks.Changed(orders) },
		"in the next epoch": func(leader *testReplica) {
			leader.setRole(Role{Epoch: 2})
			pass(soon)
			leader.lead(3)
		},
	} {
		inBubble(t, name, func(t *testing.T) {
			leader, _, putBack, finish := withUnfinishedRenewal(t)
			putBack()
			meanwhile(leader)
			pass(soon)
			finish()
			pass(soon)
			leader.b.c.wantSegments("0-9", "0-9", "10-19", "20-29")
		})
	}
}

func TestRenewalThatEndsAfterTheViewOfALaterLeaderIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, follower, putBack, finish := withUnfinishedRenewal(t)
		putBack()
		catchUp := follower.b.holdAt("AwaitMetadata")
		follower.lead(2)
		pass(soon)
		finish()
		pass(soon)
		catchUp()
		pass(soon)
		leader.b.c.wantSegments("0-9", "0-9", "10-19", "20-29")
	})
}

func TestDeposedLeaderDoesNotDeleteTheCopyThatItHasRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, _, putBack, finish := withUnfinishedRenewal(t)
		catchUp := leader.b.holdAt("AwaitMetadata")
		finish()
		pass(soon)
		leader.setRole(Role{Epoch: 2})
		putBack()
		catchUp()
		pass(soon)
		leader.b.c.wantSegments("0-9", "0-9", "10-19", "20-29")
	})
}
