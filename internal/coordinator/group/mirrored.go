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

// refusesMirror reports whether clients have taken a group over from a mirror. A commit for a copy
// of another mirror counts only like one for any other topic. A group may have read such a copy for
// years, and must still get its other offsets back after a reverse.
func (m *Machine) refusesMirror(group string, c Caller) bool {
	return m.hasOwnCommit(group, c.MirroredSinceMs) || m.hasOwnCommitForCopy(group, c.Mirror)
}

// copyOf returns the mirror's setting of a topic that is a read-only copy, or nil.
func (m *Machine) copyOf(topic metadata.UUID) *metadata.Mirrored {
	if m.cluster.Mirrored == nil {
		return nil
	}
	if mirrored := m.cluster.Mirrored(topic); mirrored.IsClosed() {
		return mirrored
	}
	return nil
}

// anyMirror is the name that matches each mirror.
const anyMirror = ""

// hasOwnCommitForCopy reports whether a client has committed an offset of the group for a topic
// while that topic was a read-only copy in a mirror.
func (m *Machine) hasOwnCommitForCopy(group, mirror string) bool {
	lastMs := map[metadata.UUID]int64{} // The setting of each topic is parsed only once.
	m.eachOffsetOf(group, func(_ place, o *offset) {
		if !o.isMirrored {
			lastMs[o.topicID] = max(lastMs[o.topicID], o.committedMs)
		}
	})
	for topic, ms := range lastMs {
		copied := m.copyOf(topic)
		if copied != nil && copied.SinceMs <= ms && (mirror == anyMirror || mirror == copied.Mirror) {
			return true
		}
	}
	return false
}

// lastUseMs returns when a share group was last known to have a running member, or 0. A share group
// has no commits that would tell a mirror. Only a heartbeat leads to a target assignment, whose
// time is stored. A mirror that sets the start offsets raises nothing but the group epoch.
func (g *epochGroup) lastUseMs() int64 {
	if g.kind != Share {
		return 0
	}
	return max(g.targetMs, g.soft.heardMs)
}

// hasMirroredOffset reports whether a mirror has committed an offset of the group.
func (m *Machine) hasMirroredOffset(group string) (found bool) {
	m.eachOffsetOf(group, func(_ place, o *offset) { found = found || o.isMirrored })
	return found
}
