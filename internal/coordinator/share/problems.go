package share

import (
	"fmt"
	"time"

	"gregor/internal/base/health"
)

// lossReportDuration is how long lost dead letters are reported as a health problem, unless a later
// letter is written successfully. The time is long because dead records may be rare, and nothing
// else shows whether the queue works again.
const lossReportDuration = time.Hour

// ReportProblems reports the share groups that are blocked by their dead-letter queue or by the
// share coordinator, and the groups that have lost dead letters.
func (m *Manager) ReportProblems(report health.Report) {
	m.blocked.Report(report)
	m.lostLetters.Report(report)
}

// subject returns the name of the share partition for health reports.
func (p *partition) subject() string {
	return fmt.Sprintf("%s on %s-%d", p.key.Group, p.replica.Topic(), p.key.Partition)
}

// noteBlocked reports the health problem that the partition cannot make progress until a retry
// succeeds.
func (p *partition) noteBlocked(detail string) {
	p.m.blocked.Note(health.GroupBlocked, p.subject(), detail)
}

// clearBlocked clears the problem that noteBlocked has reported.
func (p *partition) clearBlocked() { p.m.blocked.Clear(health.GroupBlocked, p.subject()) }
