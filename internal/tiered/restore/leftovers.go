package restore

import (
	"context"
	"fmt"

	"gregor/internal/base/words"
	"gregor/internal/metadata"
)

// Only the cluster that owns a key prefix in the remote store deletes objects there. A cluster that
// was restored read-only, for example as a drill, is not the owner. So its operator can safely let
// topics expire, delete their records, or disable their tiering.
//
// If the read-only cluster later became the owner, two things would go wrong:
//   - All these changes would take effect in the store.
//   - New records would reuse the offsets of segments that the former owner has uploaded since the
//     restore. These segments would no longer belong to any log.
//
// So a cluster must not become the owner while it has topics left over from a read-only restore.
// Ownership covers the whole prefix, so every leftover topic counts, even one that the current
// restore does not include.

// shownTopics is how many topics a message names.
const shownTopics = 10

// leftovers lists the topics that this cluster has used or deleted while it did not own the remote
// store. During that time the cluster could read the topics' remote segments, but not change them.
type leftovers struct {
	// used lists the existing topics that clients could access, and also all topics in the next
	// field.
	used []string
	// outdated lists the topics for which the remote store has newer segments than this cluster.
	outdated []string
	deleted  []string // topics whose deletion this cluster has recorded
}

// findLeftovers finds the topics that this cluster has used or deleted while it had read-only
// access to the remote store. Call it before the cluster takes ownership of the store, because the
// brokers could then delete these topics' remote segments.
func (r *restorer) findLeftovers(ctx context.Context, all []*candidate) (leftovers, error) {
	// Check that the user may see every topic that has remote segments, because DescribeAll below
	// silently omits hidden topics. Describe takes topic names, and fails if one of them is hidden.
	var recorded []string
	for _, p := range r.catalog.Partitions() {
		if r.catalog.View(p).Len() > 0 {
			recorded = append(recorded, p.Topic)
		}
	}
	if _, err := r.client.Describe(ctx, recorded...); err != nil {
		return leftovers{}, fmt.Errorf("cannot tell which topics of the store this cluster has: %w", err)
	}
	cluster, err := r.client.DescribeAll(ctx)
	if err != nil {
		return leftovers{}, err
	}
	// Add the topics that are in the trash, or were restored from the trash under a new name. They
	// count as topics that this cluster still has.
	if err := r.client.FindKept(ctx, cluster, r.catalog.Partitions()); err != nil {
		return leftovers{}, err
	}
	var existing []string
	for _, c := range all {
		if cluster.Has(c.partition(0)) {
			existing = append(existing, c.name)
		}
	}
	settings, err := r.client.TopicSettings(ctx, existing, metadata.RestoreKey)
	if err != nil {
		return leftovers{}, err
	}
	var left leftovers
	for _, c := range all {
		switch {
		case !cluster.Keeps(c.partition(0)):
			if r.wouldDelete(c) {
				left.deleted = append(left.deleted, c.name)
			}
		case c.isLocal():
		case r.hasNewerSegments(c):
			left.used = append(left.used, c.name)
			left.outdated = append(left.outdated, c.name)
		case settings[c.name][metadata.RestoreKey] == "":
			left.used = append(left.used, c.name)
		}
	}
	return left, nil
}

// wouldDelete reports whether the brokers would delete a topic's remote objects once this cluster
// owns the remote store. They would if __remote_log_metadata marks the topic as deleted. A cluster
// that does not own the store can have such a mark, if it could not look up the owner when the
// topic was deleted.
//
// There is no exception for topics that the backup also lists as deleted. Their objects may still
// be needed, because a backup cannot tell a deleted topic from one whose metadata was lost.
func (r *restorer) wouldDelete(c *candidate) bool {
	return len(c.stored) > 0 && r.wasDeletedHere(c)
}

// hasNewerSegments reports whether the remote store has a segment of the topic that begins after
// all segments that this cluster knows of.
func (r *restorer) hasNewerSegments(c *candidate) bool {
	for index, segments := range c.stored {
		lastKnown := int64(-1)
		for s := range r.catalog.View(c.inStore(index)).All() {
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

// deletionAdvice tells the user how to remove the topics of a read-only restore.
const deletionAdvice = "If this was only a drill with --read-only, delete what that has restored with gregor topics --delete, and restore again. " +
	"If the cluster has a trash, also remove them from there with gregor trash empty. " +
	"That leaves the store as it is, but loses all records that were produced to those topics in this cluster."

// obstacles returns the reasons why this cluster must not become the owner of the objects in the
// remote store, with advice for the operator.
func (l leftovers) obstacles() []string {
	var reasons []string
	if len(l.used) > 0 {
		reasons = append(reasons,
			"This cluster has "+words.SomeNamed("topic", l.used, shownTopics)+" of the store, but does not own the prefix.",
			deletionAdvice,
			"To go on with the topics as they are here, check their retention, and run gregor tiered claim --own-topics --execute. "+
				"All that has expired or was deleted here is then deleted from the store.")
	}
	if len(l.outdated) > 0 {
		reasons = append(reasons, l.outdatedSentence()+" A takeover would make them orphans, and use their offsets again.")
	}
	if len(l.deleted) > 0 {
		reasons = append(reasons, "This cluster has deleted "+words.SomeNamed("topic", l.deleted, shownTopics)+
			", and would delete the objects if it owned the prefix.")
	}
	if len(l.outdated)+len(l.deleted) > 0 {
		reasons = append(reasons,
			"A restore into a new cluster keeps those segments. gregor tiered claim loses them, so it needs --give-up-segments.")
	}
	return reasons
}

func (l leftovers) outdatedSentence() string {
	return "The store has newer segments of " + words.SomeNamed("topic", l.outdated, shownTopics) + " than this cluster."
}

// checkLeftovers looks for topics that an earlier read-only restore has left in this cluster. They
// block the current restore if it would make the cluster the owner of the remote store. If the
// current restore is read-only too, the plan only gets a note about the topics that lack the
// store's newest segments.
func (r *restorer) checkLeftovers(ctx context.Context, plan *Plan, all []*candidate) error {
	o, err := r.place().ownership(ctx)
	if err != nil || o.Ours {
		return err
	}
	left, err := r.findLeftovers(ctx, all)
	switch {
	case err != nil:
		return err
	case !r.ReadOnly:
		plan.Obstacles = append(plan.Obstacles, left.obstacles()...)
	case len(left.outdated) > 0:
		plan.note("%s %s", left.outdatedSentence(), deletionAdvice)
	}
	return nil
}
