package restore

import (
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/backup"
)

// groupsOf returns the offsets that groups get in a topic. One beyond the end becomes the end: new records will have those offsets,
// and the group must not skip them. One before the start becomes the start, so that auto.offset.reset does not decide.
func groupsOf(t *Topic, saved []backup.Group) []*Group {
	groups := []*Group{}
	for _, old := range saved {
		g := &Group{ID: old.ID, Share: old.Share, Offsets: map[int32]int64{}}
		for _, o := range old.Offsets {
			if o.Partition < 0 || int(o.Partition) >= len(t.Partitions) {
				continue
			}
			p := t.Partitions[o.Partition]
			offset := min(max(o.Offset, p.Start), p.knownEnd())
			if offset != o.Offset {
				g.Moved++
			}
			g.Offsets[o.Partition] = offset
			g.offsets = append(g.offsets, admin.GroupOffset{Partition: p.name, Offset: offset, Metadata: string(o.Metadata)})
		}
		if len(g.offsets) > 0 {
			groups = append(groups, g)
		}
	}
	return groups
}
