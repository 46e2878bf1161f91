package tasks

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/tiered/owner"
)

func TestDeletionThatNoBrokerHasSeenCountsOnlyUnderTheClustersOwnClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		claimed := time.Now()
		c, leader, follower := newRemotePair(t)
		follower.b.stop()
		c.deleteTopic()
		restart := func(since time.Time, err error) {
			leader.b.stop()
			leader.b.start(func(o *Options) {
				o.TopicDeleted = func(id metadata.UUID) bool { return id == orders.TopicID }
				o.OwnerSince = func(context.Context) (time.Time, error) { return since, err }
			})
			pass(interval + soon)
		}
		restart(time.Time{}, owner.ErrNotOwner)
		// Simulate a restore in progress: the cluster has taken ownership of the remote store's
		// prefix and has recorded a segment, but has not created the topic yet.
		takenOver := time.Now()
		view, _ := leader.b.View(orders)
		restored := slices.Collect(view.All())[0]
		restored.Broker = -1
		restored.EventMs = takenOver.UnixMilli()
		if err := leader.b.Update(t.Context(), restored); err != nil {
			t.Fatal(err)
		}
		leader.b.setHook(func(_ context.Context, point string) error {
			if point == "AwaitMetadata" {
				t.Error("the controller is asked about a topic whose objects stay")
			}
			return nil
		})
		restart(takenOver, nil)
		leader.b.failAt("AwaitMetadata", errFailing)
		restart(claimed, nil)
		c.wantSegments("0-9", "10-19", "20-29")
		leader.b.setHook(nil)
		restart(claimed, nil)
		c.wantSegments()
	})
}
