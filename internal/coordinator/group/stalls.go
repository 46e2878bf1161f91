package group

// A stall is a period in which the machine could not process heartbeats: a decision or an append
// was slow, or the process or the whole computer was paused. Heartbeats then wait in the inbox, in
// socket buffers, or behind an unanswered request. To avoid expiring live members, the clock of the
// machine's timers stops during a stall, so each member has as much time left afterwards as before.
//
// The machine detects a stall as a long gap between two decisions. To distinguish a stall from
// idleness, it asks for a tick every clockCheckMs while any member has a deadline.
const (
	clockCheckMs = 500
	// maxGapMs is the longest gap between two decisions that does not count as a stall.
	maxGapMs = clockCheckMs + 250
	// If a stall begins within stallSeriesMs of the previous stall, the machine's clock advances by
	// clockCheckMs instead of standing still. So a dead member is eventually removed even if the
	// event loop stalls all the time. A live member still gets two turns of the loop for each
	// second of its timeout.
	stallSeriesMs = 1000
)

// stalls measures how long a machine was stalled. All times are read from the shard's monotonic
// clock.
type stalls struct {
	lostMs    int64 // total duration of the stalls since the election
	decidedMs int64 // time of the last decision
	lastEndMs int64 // end of the last stall; 0: none
}

// note records the time of a decision. If the gap since the previous decision was a stall, note
// returns the time lost. checked is true if the machine had asked for a tick within clockCheckMs;
// otherwise a gap is just idleness.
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

// setNow sets m.now to the monotonic time, minus the total time for which the event loop was
// stalled.
func (m *Machine) setNow(monotonicMs int64) {
	lostMs := m.stalls.note(monotonicMs, m.needsClockChecks())
	if lostMs > 0 {
		m.logger.Info("the group coordinator was held up; that time does not count against the timeouts of members", "lost_ms", lostMs)
	}
	m.now = monotonicMs - m.stalls.lostMs
}

// needsClockChecks reports whether any timer other than the offset expiry is set. If not, stalls
// are harmless, and the machine need not wake up to detect them.
func (m *Machine) needsClockChecks() bool {
	if m.expiry.isSet() {
		return len(m.timers) > 1
	}
	return len(m.timers) > 0
}

// Deadline returns when Tick must be called next: for the earliest timer, or for the periodic check
// that detects stalls of the event loop.
func (m *Machine) Deadline() (int64, bool) {
	at, ok := m.timers.next()
	at += m.stalls.lostMs
	if m.needsClockChecks() {
		at = min(at, m.stalls.decidedMs+clockCheckMs)
	}
	return at, ok
}
