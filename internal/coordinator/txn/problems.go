package txn

import (
	"fmt"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/protocol/ident"
)

// ReportProblems reports the partitions of __transaction_state that cannot be loaded or written,
// and the partitions to which markers cannot be delivered.
func (s *Service) ReportProblems(report health.Report) {
	s.runtime.ReportProblems(ident.TransactionsTopic, report)
	s.sender.reportProblems(report)
}

func (s *sender) reportProblems(report health.Report) {
	for to, w := range s.waitingPartitions() {
		report(health.Problem{
			Kind:    health.TransactionUnfinished,
			Subject: to.String(),
			Detail:  fmt.Sprintf("%s; transactions that wait: %d", w.cause, w.transactions),
			Since:   w.since,
		})
	}
}

// markerWait describes the transactions that wait for their markers in one partition.
type markerWait struct {
	transactions int
	since        time.Time // when the first of these transactions began to fail
	cause        string
}

// retryBecause is like retry, but also records the cause for health reports. The caller must hold
// mu.
func (s *sender) retryBecause(p marker, cause string) {
	if p.delivery.failures == nil {
		p.delivery.failingSince = s.clock.Now()
		p.delivery.failures = map[ident.TopicPartition]string{}
	}
	p.delivery.failures[p.to] = cause
	s.retry(p)
}

// waitingPartitions returns the partitions that still wait for a transaction marker after a failed
// attempt to write it.
func (s *sender) waitingPartitions() map[ident.TopicPartition]markerWait {
	s.mu.Lock()
	defer s.mu.Unlock()
	waits := map[ident.TopicPartition]markerWait{}
	for _, x := range s.pending {
		for to, cause := range x.failures {
			w := waits[to]
			if w.transactions == 0 || x.failingSince.Before(w.since) {
				w.since = x.failingSince
				w.cause = cause
			}
			w.transactions++
			waits[to] = w
		}
	}
	return waits
}
