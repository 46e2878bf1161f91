package group

import (
	"maps"
	"slices"

	"gregor/internal/coordinator/records"
)

// Apache Kafka keeps all groups in one map, so a group of one type implicitly replaces a group of
// another type. A Machine has two maps, groups and epochGroups, and an epoch group with offsets
// appears in both. A log may lack the tombstones that keep the two maps consistent, because Kafka
// never wrote them or compaction removed them. The functions below make up for that during loading:
// a group's last record determines its type.

// isEpochRecord reports whether r stores a group epoch. The tombstone of that record deletes the
// group.
func isEpochRecord(r records.Record) bool {
	switch r.(type) {
	case *records.ConsumerGroup, *records.ShareGroup, *records.StreamsGroup:
		return true
	}
	return false
}

// replaceClassicGroup discards the classic state of a group before a record of an epoch group with
// the same id is loaded.
//
// The offsets of an epoch group create a simple group in m.groups. When Kafka deletes the epoch
// group, it writes tombstones for the offsets and the epoch group, but none for a classic group. So
// the epoch group's tombstone must also remove the simple group, or the deleted group would
// reappear. This applies even if compaction has left nothing of the epoch group but that tombstone.
func (m *Machine) replaceClassicGroup(r records.Record, deleted bool) {
	classic := m.groups[r.GroupID()]
	switch {
	case classic == nil:
	case !deleted:
		classic.stored = nil
	case isEpochRecord(r) && classic.stored == nil:
		m.applyGroup(classic.id, nil) // keeps the simple group if it still has offsets
	}
}

// replaceEpochGroup discards an epoch group before a record or tombstone of a classic group with
// the same id is loaded. Otherwise a leftover record of the epoch group would hide the classic
// group.
func (m *Machine) replaceEpochGroup(id string) {
	if !m.elected {
		delete(m.epochGroups, id)
	}
}

// eraseStrayTargets writes tombstones for loaded targets that have no member. No other code deletes
// such targets, and Kafka refuses to load the tombstone of a group that still has a target.
func (m *Machine) eraseStrayTargets(g *epochGroup) {
	for _, id := range slices.Sorted(maps.Keys(g.target)) {
		if g.members[id] == nil {
			m.erase(g.targetRecord(id, nil))
		}
	}
}
