package group

// A stall is a time in which the machine could not hear its members: a decision or an append was slow, or the process or the whole
// computer was paused. Their heartbeats then wait in the inbox or in socket buffers, or behind a request that has no answer yet. So
// the clock of the machine's timers stops during a stall, and afterwards each member has as much time left as it had before.
//
// The machine sees a stall as a long gap between two decisions. To tell that from having nothing to do, it asks for a tick every
// clockCheckMs while any member has a deadline.
const (
	clockCheckMs = 500
	// A longer gap between two decisions is a stall.
	maxGapMs = clockCheckMs + 250
	// A stall that begins within stallSeriesMs after the previous one counts as clockCheckMs, and not as nothing. So the clock gains at
	// least that much from one stall to the next, and a dead member is removed even if the loop does nothing but stall. A member
	// that lives still gets two turns of the loop for each second of its timeout.
	stallSeriesMs = 1000
)

// stalls measures the time that a machine has lost. Its times are those of the shard's monotonic clock.
type stalls struct {
	lostMs    int64 // in total since the election
	decidedMs int64 // time of the last decision
	lastEndMs int64 // end of the last stall; 0: none
}

// note records the time of a decision, and returns how much time was lost since the previous one. checked says whether the machine
// had asked for a tick within clockCheckMs.
func (s *stalls) note(nowMs int64, checked bool) (lostMs int64) {
	beganMs := s.decidedMs
	s.decidedMs = nowMs
	if !checked || nowMs-beganMs <= maxGapMs {
		return 0
	}
	lostMs = nowMs - beganMs
	if s.lastEndMs != 0 && beganMs-s.lastEndMs < stallSeriesMs {
		lostMs -= clockCheckMs
	}
	s.lastEndMs = nowMs
	s.lostMs += lostMs
	return lostMs
}

// setNow sets the machine's clock for a decision.
func (m *Machine) setNow(monotonicMs int64) {
	lostMs := m.stalls.note(monotonicMs, m.needsClockChecks())
	if lostMs > 0 {
		m.logger.Info("the group coordinator was held up; that time does not count against the timeouts of members", "lost_ms", lostMs)
	}
	m.now = monotonicMs - m.stalls.lostMs
}

// needsClockChecks reports whether any timer is set besides that of the expiry of offsets. Without members a machine sleeps.
func (m *Machine) needsClockChecks() bool {
	if m.expiry.set() {
		return len(m.timers) > 1
	}
	return len(m.timers) > 0
}

// Deadline returns when the earliest timer or the next check of the clock is due.
func (m *Machine) Deadline() (int64, bool) {
	at, ok := m.timers.next()
	at += m.stalls.lostMs
	if m.needsClockChecks() {
		at = min(at, m.stalls.decidedMs+clockCheckMs)
	}
	return at, ok
}
