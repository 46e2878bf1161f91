package replica

import (
	"context"
	"errors"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	maxLastReportsWait = 2 * time.Second
	lastReportsPoll    = 2 * time.Millisecond
)

// AwaitLastReports waits briefly until the controller knows the log ends of the partitions that a
// controlled shutdown has left without a leader. If this broker's disk never returns, the reports
// show whether another replica has all records. A missing report loses no data, and only makes the
// partition wait for the operator.
func (m *Manager) AwaitLastReports(ctx context.Context) {
	if m.o.ReportLogs == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maxLastReportsWait)
	defer cancel()
	m.All(func(p *Partition) {
		for m.owesLastReport(p) {
			if !clock.Sleep(ctx, lastReportsPoll) {
				return
			}
		}
	})
}

// owesLastReport reports whether a partition has lost its leader, or may be about to, and the
// controller lacks this replica's report.
func (m *Manager) owesLastReport(p *Partition) bool {
	mp := m.current.Load().Partition(p.topic, p.index)
	if mp == nil || len(mp.Replicas) == 1 {
		return false
	}
	return mp.Leader == m.o.NodeID || mp.Leader == metadata.NoLeader && m.reports.isOwed(p)
}

// isOwed reports whether the controller supports reports, and has not yet acknowledged a report for
// the replica.
func (r *reports) isOwed(p *Partition) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, made := r.logs[p]
	_, unsent := r.unsent[p]
	return (!made || unsent) && !errors.Is(r.err, kerr.UnsupportedVersion)
}
