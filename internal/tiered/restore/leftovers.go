package restore

import (
	"context"
	"fmt"
	"slices"

	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/catalog"
	"gregor/internal/words"
)

// checkLeftovers looks for what a cluster has done beside the owner of the prefix, as in a drill, and would cost records after a
// takeover. That is of the whole prefix, so the topics that were not chosen count too.
func (r *restorer) checkLeftovers(ctx context.Context, plan *Plan, all []*candidate) error {
	o, err := r.place().ownership(ctx)
	if err != nil || o.Ours {
		return err
	}
	cluster, err := r.client.DescribeAll(ctx)
	if err != nil {
		return err
	}
	r.reportLeftovers(plan, all, cluster)
	return nil
}

func (r *restorer) reportLeftovers(plan *Plan, all []*candidate, cluster *admin.Cluster) {
	var outdated, doomed []string
	for _, c := range all {
		exists := cluster.Has(c.partition(0))
		// The topic would pass for restored. Its new records would get the offsets of the owner's segments, and make them orphans.
		if exists && r.hasGoneOn(c) {
			outdated = append(outdated, c.name)
		}
		// Brokers record a deletion if the store does not answer who the owner is.
		if !exists && len(c.stored) > 0 && !c.wasDeleted(r.backup) && r.wasDeletedHere(c) {
			doomed = append(doomed, c.name)
		}
	}
	report := plan.obstacle
	if r.ReadOnly {
		report = plan.note
	}
	if len(outdated) > 0 {
		report("The store has newer segments of %s than this cluster, for example after a restore with --read-only. "+
			"To get them, first delete what this cluster has with gregor topics --delete. "+
			"That leaves the store as it is, because the cluster does not own the prefix.", words.SomeNamed("topic", outdated, 10))
	}
	if len(doomed) > 0 {
		report("This cluster has deleted %s, and would delete the objects if it owned the prefix. Restore into a new cluster.",
			words.SomeNamed("topic", doomed, 10))
	}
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

// checkNothingDoomed refuses a claim without a restore, if the brokers would delete objects as soon as they own the prefix. Those are
// the objects of the present owner, which this cluster has only read.
func checkNothingDoomed(known *catalog.State) error {
	var doomed []string
	for _, p := range known.Partitions() {
		view := known.View(p)
		if view.PartitionDeleted() && view.Len() > 0 {
			doomed = append(doomed, p.Topic)
		}
	}
	if len(doomed) == 0 {
		return nil
	}
	slices.Sort(doomed)
	return fmt.Errorf("this cluster has deleted %s, and would delete the objects if it owned the prefix. Give it another prefix, "+
		"or use a new cluster", words.SomeNamed("topic", slices.Compact(doomed), 10))
}
