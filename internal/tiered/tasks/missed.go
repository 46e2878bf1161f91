package tasks

import (
	"context"
	"sync"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// noteMissedDeletions finds topics whose deletion is in the metadata but not in the catalog, and
// marks them for deletion.
//
// If the cluster only read the prefix when it deleted a topic, the objects belonged to the owner,
// and must survive a later takeover. The metadata does not record when a topic was deleted. But if
// a broker has copied a segment of the topic since this cluster's claim, the deletion must have
// happened after that claim.
func (t *Tasks) noteMissedDeletions(ctx context.Context, views []catalog.View, marked map[metadata.UUID]bool) {
	if t.o.TopicDeleted == nil {
		return
	}
	ownerSince := sync.OnceValues(func() (time.Time, error) {
		ctx, cancel := context.WithTimeout(ctx, catalogTimeout)
		defer cancel()
		return t.o.OwnerSince(ctx)
	})
	awaitMetadata := sync.OnceValue(func() error { return t.awaitMetadata(ctx) })
	for _, view := range views {
		id := view.Partition().TopicID
		if marked[id] || t.sweeper.sawDeleted(id) || !t.o.TopicDeleted(id) {
			continue
		}
		since, err := ownerSince()
		if err != nil {
			return // the next sweep tries again
		}
		// Check again with current metadata, because the topic may have been restored since its
		// deletion.
		if hasCopySince(view, since) && awaitMetadata() == nil && t.o.TopicDeleted(id) {
			t.sweeper.noteDeleted([]metadata.UUID{id})
		}
	}
}

// hasCopySince reports whether a broker has copied a segment at or after since. Segments recorded
// by a restore (broker id -1) do not count. A restore records them before it creates the topic,
// while the metadata may still list the topic id as deleted after an earlier read-only restore.
func hasCopySince(view catalog.View, since time.Time) bool {
	for s := range view.All() {
		if s.Broker >= 0 && s.State != tiered.DeleteStarted && s.EventMs >= since.UnixMilli() {
			return true
		}
	}
	return false
}
