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

// AwaitLastReports is called after a controlled shutdown, which may have left some partitions
// without a leader. It waits briefly until this broker has told the controller the log end offsets
// of these partitions.
//
// The offsets matter if this broker's disk is lost afterwards. With them, the controller can tell
// whether another replica has all records. Without them, the partition stays without a leader until
// the operator acts.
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

// owesLastReport reports whether this stopping broker still has to tell the controller where its
// log of p ends. That is needed for a replicated partition that has no leader, or that this broker
// still leads.
func (m *Manager) owesLastReport(p *Partition) bool {
	mp := m.current.Load().Partition(p.topic, p.index)
	if mp == nil || len(mp.Replicas) == 1 {
		return false
	}
	return mp.Leader == m.o.NodeID || mp.Leader == metadata.NoLeader && m.reports.isOwed(p)
}

// isOwed reports whether this broker still has to tell the controller where the replica's log ends.
// It is false once the controller has acknowledged that information, or if the controller does not
// support it.
func (r *reports) isOwed(p *Partition) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, made := r.logs[p]
	_, unsent := r.unsent[p]
	return (!made || unsent) && !errors.Is(r.err, kerr.UnsupportedVersion)
}
