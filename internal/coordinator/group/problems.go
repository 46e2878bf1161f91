package group

import (
	"gregor/internal/base/health"
	"gregor/internal/protocol/ident"
)

// maxOversized limits how many oversized records are reported as health problems for one partition
// of __consumer_offsets. A limit is needed because clients can create any number of groups.
const maxOversized = 10

// oversizedKey identifies a part of a group's state that is too large for a record in
// __consumer_offsets.
type oversizedKey struct {
	group string
	// part is "member ID", "regex EXPRESSION", "metadata", or "ledger" for the list of a share
	// group's partitions.
	part string
}

type oversized struct {
	detail       string
	stillApplies func() bool // returns false once the group or its oversized part no longer exists
}

// noteOversized raises a health problem, because a part of a group's state does not fit into a
// record. The problem is kept only in memory. After a failover, the new coordinator detects it
// again when it tries to store the same part.
func (m *Machine) noteOversized(key oversizedKey, detail string, matters func() bool) {
	if _, known := m.oversized[key]; !known && len(m.oversized) >= maxOversized {
		return
	}
	if m.oversized == nil {
		m.oversized = map[oversizedKey]oversized{}
	}
	m.oversized[key] = oversized{detail, matters}
}

// noteFits clears the health problem, if any, that reported a part of a group's state as too large
// to store. The part is identified by kind+name. The strings are passed separately to save an
// allocation in the usual case.
func (m *Machine) noteFits(group, kind, name string) {
	if len(m.oversized) > 0 {
		delete(m.oversized, oversizedKey{group, kind + name})
	}
}

// hasMembers reports whether g has members, and has not been deleted or replaced.
func (m *Machine) hasMembers(g *epochGroup) bool {
	return m.epochGroups[g.id] == g && len(g.members) > 0
}

// Problems implements [coordinator.ProblemFinder].
func (m *Machine) Problems() (found []health.Problem) {
	for key, o := range m.oversized {
		if o.stillApplies() {
			found = append(found, health.Problem{Kind: health.GroupBlocked, Subject: key.group, Detail: o.detail})
		} else {
			delete(m.oversized, key)
		}
	}
	return found
}

// ReportProblems reports the partitions of __consumer_offsets that cannot be loaded or written, and
// the groups whose state is too large to store in a record.
func (s *Service) ReportProblems(report health.Report) {
	s.runtime.ReportProblems(ident.OffsetsTopic, report)
}
