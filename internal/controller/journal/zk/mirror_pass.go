package zk

// mirrorPass is the part of a step that applies the announcements and copies the settings.
type mirrorPass struct {
	done chan struct{} // closed after the attempt, also if it has failed
	// endsPause makes the pass apply the announcements even during the backoff after a failure.
	endsPause bool
}

// nextPass wakes the mirror, and returns a channel that is closed when its next pass has ended.
func (m *Mirror) nextPass(endPause bool) <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.pass.endsPause = m.pass.endsPause || endPause
	m.signal()
	return m.pass.done
}

// beginPass starts a pass, and returns a function that releases the callers who wait for this pass.
func (m *Mirror) beginPass() (end func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	pass := m.pass
	m.pass = mirrorPass{done: make(chan struct{})}
	if pass.endsPause {
		m.applying.pauseEnds = nil
		m.nextPoll = nil // ZooKeeper may have dropped the watch
	}
	return func() { close(pass.done) }
}
