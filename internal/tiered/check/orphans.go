package check

import (
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/inventory"
)

// deletionsAtOnce is how many orphaned segments are deleted before checking again that this cluster
// still owns the remote store.
const deletionsAtOnce = 300

// These are reasons for not deleting an orphaned segment; see Orphan.Kept.
const (
	KeptYoung        = "it is too young"
	KeptUnknownTopic = "the cluster does not know its topic, which a restore may need"
)

// findOrphans finds two kinds of segments in the remote store:
//   - Segments that the remote segment metadata does not list.
//   - Listed segments whose topic has disappeared, although no deletion was recorded.
func (c *Check) findOrphans() {
	deleted := c.deletedTopics()
	for _, stored := range c.listed.Segments {
		p := stored.Partition
		if !c.covers(p.Topic) || stored.Foreign {
			continue
		}
		_, wasKnown := c.before[p.Unnamed()].Get(stored.First, stored.ID)
		_, isKnown := c.catalog.View(p).Get(stored.First, stored.ID)
		if !wasKnown && !isKnown {
			c.addOrphan(stored, Orphan{segment: stored.Segment()}, deleted)
		}
	}
	for _, p := range c.partitions() {
		view := c.catalog.View(p)
		if c.cluster.Keeps(p) || view.PartitionDeleted() {
			continue
		}
		for s := range view.All() {
			if s.State != tiered.DeleteStarted {
				c.addOrphan(c.listed.Find(inventory.KeyOf(s)), Orphan{segment: s, inCatalog: true}, deleted)
			}
		}
	}
}

// deletedTopics returns the topics that __remote_log_metadata marks as deleted. A topic's absence
// from the cluster's backup is no proof of deletion, because the cluster may have lost its
// metadata.
func (c *Check) deletedTopics() map[metadata.UUID]bool {
	deleted := map[metadata.UUID]bool{}
	for _, p := range c.partitions() {
		if c.catalog.View(p).PartitionDeleted() {
			deleted[p.TopicID] = true
		}
	}
	return deleted
}

func (c *Check) addOrphan(stored *inventory.Stored, o Orphan, deletedTopics map[metadata.UUID]bool) {
	p := stored.Partition
	o.Topic = p.Topic
	o.TopicID = p.TopicID.String()
	o.Partition = p.Index
	o.Keys, _ = stored.Objects(c.bucket)
	o.Bytes = stored.Bytes()
	o.Modified = stored.Modified
	switch {
	case c.NotOwner != "":
		o.Kept = "the cluster does not own the prefix"
	case !c.cluster.Keeps(p) && !deletedTopics[p.TopicID] && !c.o.UnknownTopics:
		o.Kept = KeptUnknownTopic
	case stored.IsComplete() && c.catalog.Incomplete != nil:
		o.Kept = "the cluster may have forgotten it"
	case stored.IsComplete() && c.logs.doubt[p.Unnamed()] != "":
		o.Kept = c.logs.doubt[p.Unnamed()]
	case time.Since(stored.Modified) < c.o.MinAge:
		o.Kept = KeptYoung
	}
	c.Orphans = append(c.Orphans, o)
}

// DeleteOrphans deletes the remote segments that belong to no log, unless the check has found a
// reason to keep them. It marks them as deleted in the report.
func (c *Check) DeleteOrphans(ctx context.Context) error {
	if c.NotOwner != "" {
		return fmt.Errorf("nothing was deleted: %s", c.NotOwner)
	}
	var due []*Orphan
	for i := range c.Orphans {
		if c.Orphans[i].Kept == "" {
			due = append(due, &c.Orphans[i])
		}
	}
	if len(due) == 0 {
		return nil
	}
	if err := c.challengeOwner(ctx); err != nil {
		return fmt.Errorf("nothing was deleted: %w", err)
	}
	for orphans := range slices.Chunk(due, deletionsAtOnce) {
		err := c.delete(ctx, orphans)
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *Check) delete(ctx context.Context, orphans []*Orphan) error {
	orphans, err := c.stillOrphans(ctx, orphans)
	if err != nil {
		return err
	}
	var all, inCatalog []tiered.Segment
	for _, o := range orphans {
		all = append(all, o.segment)
		if o.inCatalog {
			inCatalog = append(inCatalog, o.segment)
		}
	}
	err = inventory.Retry(ctx, func() error { return c.checkOwner(ctx) })
	if err != nil {
		return err
	}
	// As a broker does, record the deletion in __remote_log_metadata before removing any object.
	// Otherwise that topic could list a segment as readable although its objects are gone. The
	// brokers later record DeleteFinished.
	err = c.catalog.Record(ctx, inCatalog, tiered.DeleteStarted)
	if err != nil {
		return err
	}
	err = inventory.Retry(ctx, func() error {
		// Check before every attempt that this cluster still owns its key prefix in the store.
		// Another cluster may have taken it over and restored these segments in the meantime.
		err := c.checkOwner(ctx)
		if err != nil {
			return err
		}
		return c.bucket.Delete(ctx, all...)
	})
	if err != nil {
		return fmt.Errorf("cannot delete in %s: %w", c.Store, err)
	}
	for _, o := range orphans {
		o.Deleted = true
	}
	return nil
}

// stillOrphans checks again that the given remote segments belong to no topic, and returns those
// for which this still holds. A restore may have put some back into use.
func (c *Check) stillOrphans(ctx context.Context, orphans []*Orphan) ([]*Orphan, error) {
	err := c.catalog.Sync(ctx)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, o := range orphans {
		names = append(names, o.Topic)
	}
	cluster, err := c.client.Describe(ctx, names...)
	if err == nil {
		err = c.findKept(ctx, cluster)
	}
	if err != nil {
		return nil, err
	}
	var still []*Orphan
	for _, o := range orphans {
		p := o.segment.Partition
		_, isKnown := c.catalog.View(p).Get(o.segment.First, o.segment.ID)
		if isKnown && (!o.inCatalog || cluster.Keeps(p)) {
			o.Kept = "it has been restored meanwhile"
		} else {
			still = append(still, o)
		}
	}
	return still, nil
}
