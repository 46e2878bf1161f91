package log

import "slices"

// Retention deletes segments in two steps, so that appends need not wait. It first takes them out
// of the log's segment list, and later renames their files.
//
// A flush between the two steps would skip these segments, yet would declare their offsets durable.
// After a power failure, a partly written segment could then reappear. Recovery would report it as
// damaged if it lies below the recovery point. If it lies above, recovery would truncate the log
// there, and lose the flushed records that follow.
//
// So while an unsynced segment is being removed, a flush waits for the renames, and then syncs the
// directory. The flush checks for a removal only after syncing the segment files, because a removal
// may begin during those syncs.

// beginRemoval must be called when segments are taken out of the log's segment list. If any of them
// is unsynced, flushes then wait until endRemoval is called. Log.structure and Log.mu are held.
func (f *flusher) beginRemoval(segments []*segment) {
	if slices.ContainsFunc(segments, isUnsynced) {
		f.removal.Store(new(make(chan struct{})))
	}
}

func isUnsynced(s *segment) bool { return !s.flushed }

// endRemoval wakes the flushes that wait for segments to be removed. Call it after renaming the
// files of these segments. Log.structure is held.
func (f *flusher) endRemoval() {
	if done := f.removal.Swap(nil); done != nil {
		close(*done)
	}
}

func (f *flusher) awaitRemoval() {
	if done := f.removal.Load(); done != nil {
		<-*done
	}
}
