package tasks

import (
	"context"
	"fmt"

	"gregor/internal/tiered"
)

// The catalog may be older than the store: a backup of the directories brings back segments that were deleted since, with their topic
// or by retention. A replica that deleted its local segments then would lose the records that the backup was restored for. So the
// copies from before the start of this process count only when the store has shown the first of them. Segments are deleted in
// the order of their offsets, so it has the later ones too.

// firstEarlierCopy returns the first segment with local records that was copied before this process started.
func (t *Tasks) firstEarlierCopy(f facts) (tiered.Segment, bool) {
	for s := range f.view.From(f.lineage, f.localStart) {
		if s.EventMs < t.startedMs {
			return s, true
		}
	}
	return tiered.Segment{}, false
}

// confirmedEnd returns how much of the copied part of a log may be deleted locally, and has the store asked about the rest.
func (t *Tasks) confirmedEnd(p *partition, f facts, copied int64) int64 {
	if copied == f.localStart || p.earlierFound.Load() {
		return copied
	}
	s, found := t.firstEarlierCopy(f)
	if !found || s.First >= copied {
		return copied
	}
	t.confirmations.add(p.id)
	return max(s.First, f.localStart)
}

// confirmEarlierCopy looks for the manifest of the first earlier copy of a replica.
func (t *Tasks) confirmEarlierCopy(ctx context.Context, id tiered.Partition) (more bool, err error) {
	p := t.partition(id)
	if p == nil || p.earlierFound.Load() {
		return false, nil
	}
	view, err := t.o.Catalog.View(id)
	if err != nil {
		return false, nil // a survey follows when it is loaded
	}
	f, l := t.readFacts(p.currentReplica(), view)
	s, found := t.firstEarlierCopy(f)
	if l == nil || !found {
		return false, nil
	}
	if err := t.o.FindManifest(ctx, s); err != nil {
		return false, fmt.Errorf("cannot read the manifest of the copy at offset %d: %w", s.First, err)
	}
	p.earlierFound.Store(true)
	t.surveys.add(id)
	return false, nil
}
