package tasks

import (
	"context"
	"sync"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// noteMissedDeletions takes up the deletions that only the metadata remembers, because no broker has recorded them in the catalog.
//
// A cluster that only read the prefix at that time has deleted its own topic, not the owner's, and must not delete the objects after
// it has taken the prefix over. The metadata does not say when a topic was deleted. But if a broker has copied a segment of the topic
// since this cluster's claim, then the topic existed under that claim, and its deletion came later.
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
		// The topic may have been restored since, and this broker may have yet to learn of that.
		if hasCopySince(view, since) && awaitMetadata() == nil && t.o.TopicDeleted(id) {
			t.sweeper.noteDeleted([]metadata.UUID{id})
		}
	}
}

// hasCopySince does not count the records of a restore, which name no broker. A restore writes them before it creates the topic, so
// the metadata may still remember that a rehearsal's topic with this id was deleted.
func hasCopySince(view catalog.View, since time.Time) bool {
	for s := range view.All() {
		if s.Broker >= 0 && s.State != tiered.DeleteStarted && s.EventMs >= since.UnixMilli() {
			return true
		}
	}
	return false
}
