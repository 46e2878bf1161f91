package log

import "slices"

// Retention removes segments from the list first, and renames their files later, so that appends
// need not wait. A flush in between would skip these segments, yet declare everything below its
// offset durable. A power failure could then bring back a torn segment. Below the recovery point,
// recovery would report it as damage; above, it would cut off the flushed records that follow.
//
// So while an unsynced segment is being removed, a flush waits for the renames, and then syncs the
// directory. The flush checks this after syncing its own segments, because retention may have
// closed one of them meanwhile.

// beginRemoval makes flushes wait if any of the segments is unsynced. It must be called when the
// segments leave the list. Log.structure and Log.mu are held.
func (f *flusher) beginRemoval(segments []*segment) {
	if slices.ContainsFunc(segments, isUnsynced) {
		f.removal.Store(new(make(chan struct{})))
	}
}

func isUnsynced(s *segment) bool { return !s.flushed }

// endRemoval releases the flushes once the files of the removed segments are renamed. Log.structure
// is held.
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
