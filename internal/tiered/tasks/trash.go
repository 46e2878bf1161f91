package tasks

import (
	"context"
	"errors"
	"maps"

	"gregor/internal/base/wake"
	"gregor/internal/metadata"
	"gregor/internal/tiered/owner"
)

// TopicPurged schedules the deletion of a topic's remote segments, after the topic was removed from
// the trash for good. deletedMs is when the topic entered the trash. The rules of
// [Tasks.TopicsDeleted] apply.
func (t *Tasks) TopicPurged(id metadata.UUID, deletedMs int64) {
	s := &t.sweeper
	s.mu.Lock()
	defer s.mu.Unlock()
	s.purged[id] = deletedMs
	wake.Up(s.wake)
}

// notePurged schedules the deletion of remote segments for the topics that were purged from the
// trash. It skips a topic that was deleted before this cluster became the owner of the remote
// store. The topic's segments belonged to another cluster at the time of the deletion, so they must
// be kept.
func (t *Tasks) notePurged(ctx context.Context) {
	s := &t.sweeper
	s.mu.Lock()
	maps.DeleteFunc(s.purged, func(id metadata.UUID, _ int64) bool { return t.o.TopicExists(id) })
	purged := maps.Clone(s.purged)
	s.mu.Unlock()
	if len(purged) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, catalogTimeout)
	defer cancel()
	since, err := t.o.OwnerSince(ctx)
	if err != nil && !errors.Is(err, owner.ErrNotOwner) {
		return // the next sweep tries again
	}
	for id, deletedMs := range purged {
		if err == nil && since.UnixMilli() <= deletedMs {
			s.noteDeleted([]metadata.UUID{id})
		}
		s.mu.Lock()
		delete(s.purged, id)
		s.mu.Unlock()
	}
}
