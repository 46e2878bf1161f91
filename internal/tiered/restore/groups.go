package restore

import (
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/backup"
)

// groupsOf returns the group offsets to restore for a topic, clamped to the restored range. An
// offset beyond the end would make the group skip new records. An offset before the start would
// trigger auto.offset.reset.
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
