package resume

import (
	"gregor/internal/tiered"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/inventory"
)

// copies is what is known of the remote segments of a partition.
type copies struct {
	view   catalog.View
	listed bool // the store was listed, and has given the rest

	found      []tiered.Segment    // in the store, and not finished in the view
	unreadable []*inventory.Stored // in the store and not in the view; only their first offsets are known
	saved      backup.Log          // by this cluster; zero if it has not saved the log
}

// usable returns the segments after which a log may go on. It leaves out three kinds of those that were only found:
//   - A copy that the catalog shows as begun. Its broker may have taken it for failed, and may delete it.
//   - A copy from before the catalog's last one. A catalog loses its end, so the cluster has gone on without this copy: older
//     directories were put back, or a restore has chosen another history. Its epoch may be higher all the same.
//   - A copy of which the backup says the same. That also holds if the catalog is empty.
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

// unreadableEnd returns a segment that cannot be read and may have the newest record, or nil. It judges by offsets and times what
// usable judges by epochs.
func (c copies) unreadableEnd() *inventory.Stored {
	from := max(c.view.LastDeletedEnd(), 0)
	if last, found := newestOf(c.usable()); found {
		from = last.Last + 1
		// Replicas cut their segments at different offsets, so the next one may begin inside the last.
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

// unreadableBelow returns the first segment that cannot be read, begins below an offset, and is not known to be deleted; or nil.
func (c copies) unreadableBelow(offset int64) (first *inventory.Stored) {
	for _, s := range c.unreadable {
		if c.view.LastDeletedEnd() <= s.First && s.First < offset {
			first = s
			offset = s.First
		}
	}
	return first
}
