package group

import (
	"maps"
	"slices"

	"gregor/internal/coordinator/records"
)

// Apache Kafka keeps all groups in one map, so a group of one type implicitly replaces a group of
// another type. A Machine has two maps:
//
//   - groups has the classic groups, and every other group that has committed offsets.
//   - epochGroups has the consumer, share and streams groups.
//
// A log may lack the tombstones that keep the two maps consistent, because Kafka never wrote them
// or compaction removed them. The functions below make up for that during loading: a group's last
// record determines its type.

// isEpochRecord reports whether r stores a group epoch. The tombstone of that record deletes the
// group.
func isEpochRecord(r records.Record) bool {
	switch r.(type) {
	case *records.ConsumerGroup, *records.ShareGroup, *records.StreamsGroup:
		return true
	}
	return false
}

// replaceClassicGroup is called before a record of a consumer, share or streams group is loaded. It
// discards the state of a classic group with the same id.
//
// Committed offsets give a group of any type an entry in m.groups. If the record is the group's
// tombstone, that entry is removed too, even if compaction has left no other record of the group.
// Otherwise the deleted group would reappear, because Kafka writes no separate tombstone for the
// entry.
func (m *Machine) replaceClassicGroup(r records.Record, deleted bool) {
	classic := m.groups[r.GroupID()]
	switch {
	case classic == nil:
	case !deleted:
		classic.stored = nil
	case isEpochRecord(r) && classic.stored == nil:
		// Remove the group from m.groups, unless it still has committed offsets.
		m.applyGroup(classic.id, nil)
	}
}

// replaceEpochGroup discards the consumer, share or streams group with the given id. It is called
// before a record or tombstone of a classic group with that id is loaded. Otherwise a leftover
// record of the earlier group would hide the classic group.
func (m *Machine) replaceEpochGroup(id string) {
	if !m.elected {
		delete(m.epochGroups, id)
	}
}

// eraseStrayTargets writes tombstones for the loaded target assignments of members that do not
// exist. No other code deletes them, and Kafka refuses to load the tombstone of a group that still
// has a target assignment.
func (m *Machine) eraseStrayTargets(g *epochGroup) {
	for _, id := range slices.Sorted(maps.Keys(g.target)) {
		if g.members[id] == nil {
			m.erase(g.targetRecord(id, nil))
		}
	}
}
