package resume

import (
	"gregor/internal/tiered"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/inventory"
)

// copies combines three sources of information about one partition's remote segments:
// __remote_log_metadata, a listing of the remote store, and the backup of the cluster's metadata.
type copies struct {
	view catalog.View
	// listed is true if the objects in the remote store were listed. Otherwise the fields below are
	// empty.
	listed bool

	// found lists the segments that are in the store, but that __remote_log_metadata does not
	// record as finished.
	found []tiered.Segment
	// unreadable lists the segments in the store that cannot be read, and that
	// __remote_log_metadata does not know.
	unreadable []*inventory.Stored
	saved      backup.Log // the partition's entry in this cluster's backup, or zero
}

// usable returns the remote segments after which the log may continue. These are the finished
// segments in __remote_log_metadata (the catalog), plus the segments that were found by listing the
// store. A segment from the listing is left out in three cases:
//   - The catalog has it in state CopyStarted. The uploading broker may consider the upload failed,
//     and delete the segment.
//   - The catalog has another segment that was uploaded later. The cluster has then continued
//     without the listed segment, for example from old copies of its log directories. This holds
//     even if the listed segment has a higher leader epoch.
//   - The metadata backup shows that the log has continued without the segment. This test works
//     even if the catalog is empty.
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

// unreadableEnd returns an unreadable remote segment that may contain the partition's newest
// record, or nil. The leader epochs of an unreadable segment are unknown, so it is judged by its
// base offset and its modification time.
func (c copies) unreadableEnd() *inventory.Stored {
	from := max(c.view.LastDeletedEnd(), 0)
	if last, found := newestOf(c.usable()); found {
		from = last.Last + 1
		// According to the metadata backup, at least one more segment was uploaded after the last
		// usable one. The two may overlap, because replicas roll their segments at different
		// offsets. So search from the start of the last usable segment, and not from its end.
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
