package restore

import (
	"context"

	"gregor/internal/words"
)

// findOutdated reports the topics that this cluster has, and of which the owner of the prefix has copied more since. Such a topic
// would pass for restored. After a takeover its new records would get the offsets of those segments, which would become orphans.
// A takeover is of the whole prefix, so the topics that were not chosen count too.
func (r *restorer) findOutdated(ctx context.Context, plan *Plan, all []*candidate) error {
	o, err := r.place().ownership(ctx)
	if err != nil || o.Ours {
		return err
	}
	cluster, err := r.client.DescribeAll(ctx)
	if err != nil {
		return err
	}
	var names []string
	for _, c := range all {
		if cluster.Has(c.partition(0)) && r.hasGoneOn(c) {
			names = append(names, c.name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	report := plan.obstacle
	if r.ReadOnly {
		report = plan.note
	}
	report("The store has newer segments of %s than this cluster, for example after a restore with --read-only. "+
		"To get them, first delete what this cluster has with gregor topics --delete. "+
		"That leaves the store as it is, because the cluster does not own the prefix.", words.SomeNamed("topic", names, 10))
	return nil
}

// hasGoneOn reports whether the store has a segment of a topic that begins after all those in the catalog.
func (r *restorer) hasGoneOn(c *candidate) bool {
	for index, segments := range c.stored {
		lastKnown := int64(-1)
		for s := range r.catalog.View(c.partition(index)).All() {
			lastKnown = max(lastKnown, s.Last)
		}
		for _, stored := range segments {
			if stored.IsComplete() && stored.First > lastKnown {
				return true
			}
		}
	}
	return false
}
