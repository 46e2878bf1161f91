package group

import (
	"maps"
	"slices"

	"gregor/internal/coordinator/records"
)

// Apache Kafka has one table of groups, in which a group of one type takes the place of another. A Machine has two, and an entry of
// groups also stands for the offsets of an epoch group. So Kafka writes no record for some of the changes that these two tables need, and
// compaction can remove others. While a log is loaded, the functions here make those changes: the type of the last record wins.

// isEpochRecord reports whether r is the record whose tombstone ends its group.
func isEpochRecord(r records.Record) bool {
	switch r.(type) {
	case *records.ConsumerGroup, *records.ShareGroup, *records.StreamsGroup:
		return true
	}
	return false
}

// replaceClassicGroup is called before a record of an epoch group is loaded.
//
// The offsets of an epoch group create a simple group here. When Kafka deletes the epoch group, it writes tombstones for the offsets and
// for the group's own records, but none for a classic group. So that simple group must end with the epoch group, or the deleted group
// would be back. It does so even if compaction has left nothing of the epoch group but its tombstone.
func (m *Machine) replaceClassicGroup(r records.Record, deleted bool) {
	classic := m.groups[r.GroupID()]
	switch {
	case classic == nil:
	case !deleted:
		classic.stored = nil
	case isEpochRecord(r) && classic.stored == nil:
		m.applyGroup(classic.id, nil) // offsets that are left keep it
	}
}

// replaceEpochGroup is called before a record or a tombstone of a classic group is applied. If a key of an earlier epoch group never
// got its tombstone, that group would hide the classic one.
func (m *Machine) replaceEpochGroup(id string) {
	if !m.elected {
		delete(m.epochGroups, id)
	}
}

// eraseStrayTargets deletes the loaded targets that have no member. Nothing else would, and Kafka refuses to load the tombstone of a
// group that still has a target.
func (m *Machine) eraseStrayTargets(g *epochGroup) {
	for _, id := range slices.Sorted(maps.Keys(g.target)) {
		if g.members[id] == nil {
			m.erase(g.targetRecord(id, nil))
		}
	}
}
