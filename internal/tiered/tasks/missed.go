package tasks

import (
	"context"
	"sync"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// noteMissedDeletions finds topics that are deleted in the cluster's metadata, but not in
// __remote_log_metadata. It schedules their remote segments for deletion.
//
// The segments may be deleted only if this cluster already owned the remote store when it deleted
// the topic. Otherwise they belonged to another cluster. The metadata does not record when a topic
// was deleted. So noteMissedDeletions looks for a segment that was uploaded after this cluster
// became the owner, which proves that the topic still existed then.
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

// hasCopySince reports whether a broker has uploaded a segment of the partition at or after the
// given time. If so, and the metadata lists the topic as deleted, the caller deletes the remote
// segments.
//
// Segments that a restore has recorded (broker id -1) do not count, or the caller could delete them
// in the middle of the restore. A restore records its segments before it creates the topic. Until
// then, the metadata may list the topic id as deleted, if the topic was once restored read-only and
// then deleted.
func hasCopySince(view catalog.View, since time.Time) bool {
	for s := range view.All() {
		if s.Broker >= 0 && s.State != tiered.DeleteStarted && s.EventMs >= since.UnixMilli() {
			return true
		}
	}
	return false
}
