package fetch

import "time"

// heldBack lists the partitions of a stream whose records the leader's throttle has held back. A
// stream has many responses in a round trip, and a reassignment may have thousands of such
// partitions. So they are not read for each response, but again after throttleCheckInterval.
type heldBack struct {
	partitions []*sessionPartition
	since      time.Time
}

const throttleCheckInterval = 20 * time.Millisecond

// holdBack leaves a throttled partition out of the next reads. The caller holds s.mu.
func (s *session) holdBack(p *sessionPartition) {
	h := &s.stream.heldBack
	if len(h.partitions) == 0 {
		h.since = s.stream.service.Now()
	}
	if !p.isHeldBack {
		p.isHeldBack = true
		h.partitions = append(h.partitions, p)
	}
}

// retryHeldBack adds the throttled partitions to the next read, if their time has come. The caller
// holds s.mu.
func (s *session) retryHeldBack() {
	h := &s.stream.heldBack
	if len(h.partitions) == 0 || s.stream.service.Now().Sub(h.since).Abs() < throttleCheckInterval {
		return
	}
	for _, p := range h.partitions {
		p.isHeldBack = false
		s.markChanged(p)
	}
	clear(h.partitions)
	h.partitions = h.partitions[:0]
}

// isIdle reports whether no partition has to be read until it changes. The caller holds s.mu.
func (s *session) isIdle() bool {
	return len(s.changed) == 0 && (s.stream == nil || len(s.stream.heldBack.partitions) == 0)
}
