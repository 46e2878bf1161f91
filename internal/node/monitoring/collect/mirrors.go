package collect

import (
	"gregor/internal/base/metrics"
	"gregor/internal/mirror"
	"gregor/internal/mirror/service"
)

// mirrors adds the metrics of the mirrors, and of their topics. Without mirrors it adds nothing.
func (s *scrape) mirrors(all []service.Stats) {
	if len(all) == 0 {
		return
	}
	s.readOnlyCopies = map[string]bool{}
	info := s.Add("gregor_mirror_info")
	offsets := s.Add("gregor_mirror_lag_offsets")
	seconds := s.Add("gregor_mirror_lag_seconds")
	maxSeconds := s.Add("gregor_mirror_max_lag_seconds")
	missed := s.Add("gregor_mirror_missed_offsets")
	failing := s.Add("gregor_mirror_failing_partitions")
	copied := s.Add("gregor_mirror_copied_bytes_total")
	groupsAge := s.Add("gregor_mirror_group_offsets_age_seconds")
	for _, m := range all {
		ofMirror := metrics.Label("mirror", m.Name)
		var longest float64
		var errors int64
		for _, t := range m.Topics {
			if !t.Follows() || len(t.Partitions) == 0 {
				continue
			}
			lag, behind, unknown := t.Lag()
			if unknown > 0 {
				lag = mirror.Unknown
			}
			longest = max(longest, behind)
			errors += int64(t.Failing())
			l := ofMirror.With("topic", t.Name)
			if s.admit(2) {
				offsets.Count(l, lag)
				seconds.Float(l, behind)
			}
			if n := t.Missed(); n > 0 && s.admit(1) {
				missed.Int(l, n)
			}
		}
		info.Int(ofMirror.With("state", string(m.State)), 1)
		maxSeconds.Float(ofMirror, longest)
		failing.Int(ofMirror, errors)
		copied.Int(ofMirror, m.CopiedBytes)
		if !m.OffsetsCopiedAt.IsZero() {
			groupsAge.Int(ofMirror, max(int64(s.now.Sub(m.OffsetsCopiedAt).Seconds()), 0))
		}
	}
}

// isReadOnlyCopy reports whether a topic is mirrored and not open. Its transactions and the offsets
// of its groups are those of the source, and stand still whenever the mirror does.
func (s *scrape) isReadOnlyCopy(topic string) bool {
	isCopy, known := s.readOnlyCopies[topic]
	if !known && s.readOnlyCopies != nil {
		isCopy = s.image.Mirrored(topic).IsClosed()
		s.readOnlyCopies[topic] = isCopy
	}
	return isCopy
}
