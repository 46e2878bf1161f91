package collect

import "gregor/internal/base/metrics"

func (s *scrape) audit() {
	if s.Audit == nil {
		return
	}
	written := s.Counter("gregor_audit_written_events_total", "Events that the audit log has stored.")
	waiting := s.Gauge("gregor_audit_waiting_events", "Events in the queue of the audit log.")
	dropped := s.Counter("gregor_audit_dropped_events_total",
		"Events that the audit log has only counted: one source caused too many (rate), or there was no room (full).")
	for _, stats := range s.Audit.Stats() {
		destination := metrics.Label("destination", stats.Destination)
		written.Int(destination, stats.Written)
		waiting.Int(destination, stats.Waiting)
		dropped.Int(destination.With("reason", "rate"), stats.Limited)
		dropped.Int(destination.With("reason", "full"), stats.Lost)
	}
}
