package log

import "slices"

// Retention takes segments from the list first, and renames their files later, so that appends need not wait. A flush in between does
// not sync these segments, but says that everything below an offset is on disk. A power failure would bring one of them back torn:
// below the recovery point that is damage, and above it the flushed records after it would be cut off.
//
// So if one of them is not synced, flushes wait for the renames, and then sync the directory. A flush looks after it has synced its
// segments, because retention may have closed one of those meanwhile.

// beginRemoval is called when segments leave the list. The log's structure and mutex are held.
func (f *flusher) beginRemoval(segments []*segment) {
	if slices.ContainsFunc(segments, isUnsynced) {
		f.removal.Store(new(make(chan struct{})))
	}
}

func isUnsynced(s *segment) bool { return !s.flushed }

// endRemoval is called when their files are renamed. The log's structure is still held.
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
