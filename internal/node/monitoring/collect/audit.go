package collect

import "gregor/internal/base/metrics"

func (s *scrape) audit() {
	if s.Audit == nil {
		return
	}
	written := s.Add("gregor_audit_written_events_total")
	waiting := s.Add("gregor_audit_waiting_events")
	dropped := s.Add("gregor_audit_dropped_events_total")
	for _, stats := range s.Audit.Stats() {
		destination := metrics.Label("destination", stats.Destination)
		written.Int(destination, stats.Written)
		waiting.Int(destination, stats.Waiting)
		dropped.Int(destination.With("reason", "rate"), stats.Limited)
		dropped.Int(destination.With("reason", "full"), stats.Lost)
	}
}
