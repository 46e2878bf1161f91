package tasks

import (
	"context"
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/tiered/owner"
	"gregor/test/kit"
)

func TestDeletionThatNoBrokerHasSeenCountsOnlyUnderTheClustersOwnClaim(t *testing.T) {
	kit.Bubble(t, func(t *testing.T) {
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
		restart(time.Now(), nil)
		c.wantSegments("0-9", "10-19", "20-29")
		restart(claimed, nil)
		c.wantSegments()
	})
}
