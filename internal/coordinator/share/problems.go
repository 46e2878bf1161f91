package share

import (
	"fmt"

	"gregor/internal/base/health"
)

// ReportProblems reports the share groups that are blocked by their dead-letter queue or by the
// share coordinator.
func (m *Manager) ReportProblems(report health.Report) { m.blocked.Report(report) }

// subject returns the name of the share partition for health reports.
func (p *partition) subject() string {
	return fmt.Sprintf("%s on %s-%d", p.key.Group, p.replica.Topic(), p.key.Partition)
}

// noteBlocked raises a health warning that the share partition is stuck. The detail says why.
func (p *partition) noteBlocked(detail string) {
	p.m.blocked.Note(health.GroupBlocked, p.subject(), detail)
}

// clearBlocked clears the problem that noteBlocked has reported.
func (p *partition) clearBlocked() { p.m.blocked.Clear(health.GroupBlocked, p.subject()) }
