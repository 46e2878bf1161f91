package tasks

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestAPurgeRemovesOnlyWhatWasDeletedUnderTheClustersOwnClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, follower := newRemotePair(t)
		follower.b.stop()
		leader.b.stop()
		c.deleteTopic()
		takenOver := time.Now()
		leader.b.start(func(o *Options) {
			o.OwnerSince = func(context.Context) (time.Time, error) { return takenOver, nil }
		})
		leader.b.tasks.TopicPurged(orders.TopicID, takenOver.UnixMilli()-1)
		pass(interval + soon)
		c.wantSegments("0-9", "10-19", "20-29")
		leader.b.tasks.TopicPurged(orders.TopicID, takenOver.UnixMilli())
		pass(interval + soon)
		c.wantSegments()
	})
}
