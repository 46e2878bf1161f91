package zk

// mirrorPass is one attempt to synchronize the settings with ZooKeeper. It first applies the
// changes that users have made with kafka-configs --zookeeper. It then writes the cluster's
// settings to the znodes below /config.
type mirrorPass struct {
	done chan struct{} // closed after the attempt, also if it has failed
	// endsPause cancels the backoff after a failure. The attempt then immediately applies the
	// changes that kafka-configs has written to ZooKeeper.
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

// beginPass starts an attempt to synchronize the settings with ZooKeeper. The returned function
// ends the attempt, and wakes the goroutines that wait for it.
func (m *Mirror) beginPass() (end func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	pass := m.pass
	m.pass = mirrorPass{done: make(chan struct{})}
	if pass.endsPause {
		m.applying.pauseEnds = nil
		// Check /config/changes at once, because ZooKeeper may have dropped the watch on it.
		m.nextPoll = nil
	}
	return func() { close(pass.done) }
}
