package service

import (
	"time"

	"gregor/internal/mirror"
)

// Stats are the figures of one mirror on one broker.
type Stats struct {
	mirror.Mirror
	CopiedBytes int64
	// OffsetsCopiedAt is when the offsets of the groups were last copied, or when this broker began
	// to try. It is zero unless this broker copies them.
	OffsetsCopiedAt time.Time
}

// Stats returns the mirrors with the partitions that this broker leads.
func (s *Service) Stats() (all []Stats) {
	if s.isIdle() {
		return nil
	}
	for _, m := range s.report(s.o.Target.Image(), mirror.Question{}, nil) {
		stats := Stats{Mirror: m}
		run := s.snapshot(m.Name)
		if run.copier != nil {
			stats.CopiedBytes = run.copier.CopiedBytes()
		}
		switch {
		case run.rounds == nil || m.Groups == "":
		case m.OffsetsCopiedMs == 0:
			stats.OffsetsCopiedAt = run.rounds.began
		default:
			stats.OffsetsCopiedAt = time.UnixMilli(m.OffsetsCopiedMs)
		}
		all = append(all, stats)
	}
	return all
}

// isIdle reports whether this broker knows of no mirror.
func (s *Service) isIdle() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.mirrors) == 0
}
