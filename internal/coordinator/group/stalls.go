package group

// A stall is a period in which the coordinator could not process heartbeats. For example, an event
// or an append was slow, or the whole process was paused. Heartbeats then wait in the event queue,
// in socket buffers, or behind an unanswered request.
//
// To avoid expiring live members, the clock of the coordinator's timers stops during a stall. Each
// member has as much time left afterwards as before.
//
// The coordinator detects a stall as a long gap between two events. To tell a stall from idleness,
// it wakes up every clockCheckMs while any member has a deadline.
const (
	clockCheckMs = 500
	// A gap of more than maxGapMs between two events counts as a stall.
	maxGapMs = clockCheckMs + 250
	// stallSeriesMs makes sure that dead members expire even if the event loop stalls again and
	// again.
	//
	// Normally a stall does not count toward the members' timeouts. But if it begins within
	// stallSeriesMs of the previous stall, it counts as clockCheckMs, however long it lasts. That
	// is far below a session timeout, so live members still get many chances to send a heartbeat.
	stallSeriesMs = 1000
)

// stalls measures for how long the coordinator's event loop was unable to run. All times come from
// a monotonic clock.
type stalls struct {
	lostMs int64 // total duration of the stalls since this broker became the coordinator
	// decidedMs is when the event loop last processed an event.
	decidedMs int64
	lastEndMs int64 // end of the last stall; 0: none
}

// note records that the event loop is processing an event at nowMs. If the loop was stalled since
// the previous event, note returns the time lost.
//
// The checked argument is true if a timer should have woken the loop within clockCheckMs. Without
// such a timer, a long gap only means that the loop was idle.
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

// needsClockChecks reports whether the coordinator must wake up periodically to detect stalls of
// its event loop. That is unnecessary if the only timer is the one for expiring offsets, because a
// stall then cannot cause a member to time out.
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
