package group

import (
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
)

// A mirror copies the offsets of a group from another cluster, until the group is used here. Only
// the coordinator can tell that without a race: a commit of the mirror may be delayed on its way,
// and would then move the group back.

// mirroredHeader marks the record of an offset that a mirror has committed.
const mirroredHeader = "gregor.mirrored"

func isMirrored(headers []record.Header) bool {
	return slices.ContainsFunc(headers, func(h record.Header) bool { return h.Key == mirroredHeader })
}

// hasOwnCommit reports whether a client has committed an offset of the group at or after the given
// time. Older commits do not count, because a reversed cluster has the offsets from before its
// failure.
func (m *Machine) hasOwnCommit(group string, sinceMs int64) (found bool) {
	m.eachOffsetOf(group, func(_ place, o *offset) {
		found = found || !o.isMirrored && o.committedMs >= sinceMs
	})
	return found
}

// hasOwnCommitForCopy reports whether a client has committed an offset of the group for a topic
// while that topic was a read-only copy.
func (m *Machine) hasOwnCommitForCopy(group string) (found bool) {
	if m.cluster.Mirrored == nil {
		return false
	}
	topics := map[metadata.UUID]*metadata.Mirrored{} // Each setting is parsed only once.
	m.eachOffsetOf(group, func(_ place, o *offset) {
		if found || o.isMirrored {
			return
		}
		mirrored, isParsed := topics[o.topicID]
		if !isParsed {
			mirrored = m.cluster.Mirrored(o.topicID)
			topics[o.topicID] = mirrored
		}
		found = mirrored.IsClosed() && o.committedMs >= mirrored.SinceMs
	})
	return found
}

// precedesMirror reports whether an offset was committed before its topic began to follow. If it
// gets a new time of commit, it must still not count as a use of the group.
func (m *Machine) precedesMirror(o *offset) bool {
	if m.cluster.Mirrored == nil {
		return false
	}
	mirrored := m.cluster.Mirrored(o.topicID)
	return mirrored.IsClosed() && o.committedMs < mirrored.SinceMs
}

// hasMirroredOffset reports whether a mirror has committed an offset of the group.
func (m *Machine) hasMirroredOffset(group string) (found bool) {
	m.eachOffsetOf(group, func(_ place, o *offset) { found = found || o.isMirrored })
	return found
}
