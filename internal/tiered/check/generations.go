package check

import (
	"context"
	"errors"
	"slices"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/layout"
)

// KeptForGeneration is one reason (Orphan.Kept) not to delete an orphaned remote segment: a restore
// from an earlier backup may need it.
const KeptForGeneration = "a restore of an earlier generation of the backup may need it"

// keepForGenerations protects orphaned remote segments from deletion if a restore from an earlier
// backup may need them. An orphan is kept if it has all its objects, and no other segment has its
// records.
//
// An orphan is not needed if it lies below the log start offset in every backup. An orphan above a
// backup's log end offset may be needed, because a restore continues past that offset.
func (c *Check) keepForGenerations(ctx context.Context) error {
	var due []*Orphan
	for i := range c.Orphans {
		o := &c.Orphans[i]
		isGivenUp := c.o.EarlierGenerations || c.o.UnknownTopics && !c.cluster.Keeps(o.segment.Partition)
		if (o.Kept == "" || o.Kept == KeptYoung) && len(o.Keys) == objectsPerSegment && !isGivenUp {
			due = append(due, o)
		}
	}
	if len(due) == 0 {
		return nil
	}
	starts, err := c.lowestStarts(ctx)
	if err != nil {
		return err
	}
	return inventory.InParallel(ctx, len(due), segmentsAtOnce, func(ctx context.Context, i int) error {
		p := due[i].segment.Partition
		start, isSaved := starts[ident.TopicIDPartition{TopicID: p.TopicID, Partition: p.Index}]
		if !isSaved {
			return nil
		}
		m, err := inventory.ReadManifest(ctx, c.bucket, due[i].segment)
		if errors.Is(err, layout.ErrCorrupt) || errors.Is(err, objstore.ErrNotFound) {
			return nil // no restore can use a segment without a valid manifest
		}
		if err == nil && m.Segment.Last >= start && !c.hasOtherCopy(m.Segment) {
			due[i].Kept = KeptForGeneration
		}
		return err
	})
}

// lowestStarts returns each partition's lowest log start offset across all stored versions of the
// cluster's backup.
func (c *Check) lowestStarts(ctx context.Context) (map[ident.TopicIDPartition]int64, error) {
	starts := map[ident.TopicIDPartition]int64{}
	err := backup.VisitGenerations(ctx, c.bucket.Store(), c.Prefix, c.writers, func(_ backup.Generation, f *backup.File, err error) {
		if err != nil {
			c.note("A restore cannot use this object: %v.", err)
			return
		}
		for _, l := range f.Logs {
			key := ident.TopicIDPartition{TopicID: ident.UUID(l.Topic), Partition: l.Partition}
			if start, isKnown := starts[key]; !isKnown || l.Start < start {
				starts[key] = l.Start
			}
		}
	})
	return starts, err
}

// hasOtherCopy reports whether other segments in the catalog contain all records of s, and have all
// their objects.
func (c *Check) hasOtherCopy(s tiered.Segment) bool {
	saved := c.backup.Topics[s.Partition.TopicID]
	if saved != nil && slices.ContainsFunc(saved.Losses, func(l *backup.Loss) bool { return l.Disowns(s) }) {
		return false
	}
	lineage := catalog.Lineage{Epochs: s.Epochs, Start: s.First, End: s.Last + 1}
	end := s.First
	for other := range c.catalog.View(s.Partition).From(lineage, s.First) {
		if other.First <= end && other.ID != s.ID && c.listed.Find(inventory.KeyOf(other)).IsComplete() {
			end = max(end, lineage.ValidEnd(other))
		}
	}
	return end > s.Last
}
