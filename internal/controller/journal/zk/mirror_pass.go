package zk

// mirrorPass is one attempt to synchronize the settings: the mirror applies the pending changes of
// kafka-configs --zookeeper, and then writes the settings to the znodes below /config.
type mirrorPass struct {
	done chan struct{} // closed after the attempt, also if it has failed
	// endsPause makes this attempt apply the changes of kafka-configs at once, even during the
	// backoff after a failure.
	endsPause bool
}

// nextPass triggers an attempt to synchronize the settings with the znodes below /config. It
// returns a channel that is closed after that attempt.
func (m *Mirror) nextPass(endPause bool) <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.pass.endsPause = m.pass.endsPause || endPause
	m.signal()
	return m.pass.done
}

// beginPass starts an attempt to synchronize the settings. The returned function ends the attempt,
// and closes the channel from nextPass.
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
