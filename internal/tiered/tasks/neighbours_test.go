package tasks

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/tiered"
)

// newTwentyOne returns a broker that leads partitions 0 to 20 of one topic. Partition 0, which the
// tests call orders, is added last.
func newTwentyOne(t *testing.T, change ...func(*Options)) (*cluster, *broker) {
	c := newCluster(t)
	b := c.addBroker(change...)
	for i := int32(20); i >= 0; i-- {
		b.addReplica(tiered.Partition{Topic: orders.Topic, TopicID: orders.TopicID, Index: i}).lead(1)
	}
	return c, b
}

// partlyOffline is a fake of the remote segment metadata that is reachable only for partition 0.
type partlyOffline struct{ *broker }

func (c partlyOffline) Reachable(id tiered.Partition) error {
	if id.Index > 0 {
		return errFailing
	}
	return nil
}

func (c partlyOffline) Sync(ctx context.Context, id tiered.Partition) error {
	if id.Index > 0 {
		<-ctx.Done()
	}
	return ctx.Err()
}

func TestPartitionOfTheCatalogWithoutALeaderHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, b := newTwentyOne(t, func(o *Options) { o.Catalog = partlyOffline{o.Catalog.(*broker)} })
		others, healthy := b.replicas[:20], b.replicas[20]
		produce(1, 2, others...)
		for _, r := range others {
			b.tasks.deletions.add(r.id)
		}
		pass(soon)
		produce(1, 2, healthy)
		pass(soon)
		c.wantCatalog("0-9", "10-19")
		healthy.check(healthy.RaiseStart(10, 1))
		pass(soon)
		c.wantCatalog("10-19")
	})
}

// partlyReadOnly is a fake of the remote segment metadata that accepts new segments only for
// partition 0. For other partitions it fails, as if __remote_log_metadata had too few in-sync
// replicas.
type partlyReadOnly struct{ *broker }

func (c partlyReadOnly) Add(ctx context.Context, s tiered.Segment) error {
	if s.Partition.Index > 0 {
		return errFailing
	}
	return c.broker.Add(ctx, s)
}

func TestCopiesThatTheCatalogRefusesUseNoQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var limit atomic.Int64
		c, b := newTwentyOne(t, func(o *Options) {
			o.Catalog = partlyReadOnly{o.Catalog.(*broker)}
			o.CopyBytesPerSecond = limit.Load
		})
		produce(1, 1, b.replicas[:20]...)
		limit.Store(b.replicas[0].segmentBytes() / 10)
		pass(time.Minute)
		produce(1, 1, b.replicas[20])
		pass(soon)
		c.wantCatalog("0-9")
	})
}
