package resume

import (
	"gregor/internal/tiered"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/inventory"
)

// copies combines three sources of information about one partition's remote segments: the catalog,
// a listing of the store, and the backup.
type copies struct {
	view   catalog.View
	listed bool // the store was listed; otherwise the fields below are empty

	// found lists the segments that are in the store, but that __remote_log_metadata does not
	// record as finished.
	found []tiered.Segment
	// unreadable lists the segments in the store that cannot be read, and that
	// __remote_log_metadata does not know.
	unreadable []*inventory.Stored
	saved      backup.Log // the partition's entry in this cluster's backup, or zero
}

// usable returns the segments after which the log may continue: the finished segments in the
// catalog, and the additional segments found in the store. It excludes a found segment in three
// cases:
//   - The catalog lists it as CopyStarted. Its broker may consider the upload failed, and delete
//     it.
//   - It was uploaded before the catalog's newest segment. A catalog loses only its latest records,
//     so the cluster must have continued without this segment, because old directories were
//     restored or a restore chose another history. The segment's epoch may still be higher.
//   - The backup shows that the log has continued without it. This test also works if the catalog
//     is empty.
func (c copies) usable() []tiered.Segment {
	segments := finished(c.view)
	newest, _ := Newest(c.view)
	for _, s := range c.found {
		_, isBegun := c.view.Get(s.First, s.ID)
		if !isBegun && s.EventMs >= newest.EventMs && !c.saved.HasGoneOnWithout(s, s.Last) {
			segments = append(segments, s)
		}
	}
	return segments
}

// unreadableEnd returns an unreadable segment that may contain the newest record, or nil. The
// epochs of such a segment are unknown, so offsets and modification times decide.
func (c copies) unreadableEnd() *inventory.Stored {
	from := max(c.view.LastDeletedEnd(), 0)
	if last, found := newestOf(c.usable()); found {
		from = last.Last + 1
		// Replicas roll their segments at different offsets, so the next segment may begin inside
		// the last segment.
		if c.saved.Copied > from {
			from = last.First
		}
	}
	newest, _ := Newest(c.view)
	for _, s := range c.unreadable {
		isLeftBehind := s.Modified.UnixMilli() < newest.EventMs || s.Modified.Before(c.saved.At) && s.First >= c.saved.End
		if s.First >= from && !isLeftBehind {
			return s
		}
	}
	return nil
}

// unreadableBelow returns the first unreadable segment that begins below offset and is not known to
// be deleted. It returns nil if there is no such segment.
func (c copies) unreadableBelow(offset int64) (first *inventory.Stored) {
	for _, s := range c.unreadable {
		if c.view.LastDeletedEnd() <= s.First && s.First < offset {
			first = s
			offset = s.First
		}
	}
	return first
}
