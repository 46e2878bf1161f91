package zk

// mirrorPass is the part of a step that applies the announcements and copies the settings.
type mirrorPass struct {
	done      chan struct{} // closed after the attempt, also if it has failed
	endsPause bool          // the announcements are tried even if the pause after a failure still lasts
}

// nextPass asks for a pass, and returns its channel.
func (m *Mirror) nextPass(endPause bool) <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.pass.endsPause = m.pass.endsPause || endPause
	m.signal()
	return m.pass.done
}

// beginPass returns the function that ends the pass.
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
