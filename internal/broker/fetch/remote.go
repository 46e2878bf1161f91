package fetch

import "time"

// A partition whose records only the remote tier has is read like any other, and the read never waits. It has one of three results:
//
//   - The records are at hand. They are sent at once, whatever min.bytes asks for: waiting brings no more of them.
//   - They are on their way. The long poll also ends when they have arrived. Their download goes on if the request is answered before.
//   - The tier has failed. The error is sent with the next records of another partition, or when the wait is over. Clients ask again
//     without a pause, so an error that is sent at once would have them spin for as long as the store is down.
//
// Local records never wait for any of this: they are sent exactly when they would be without the remote partitions, or earlier.

// defaultRemoteWait is the default of remote.fetch.max.wait.ms.
const defaultRemoteWait = 500 * time.Millisecond

// maxWaitingPerConnection is how many requests of a connection may wait for the remote tier. Each gets at least one batch in memory,
// whether or not the client reads its responses. A request behind these is answered with what it has; its client cannot spin, because
// that response is sent after theirs.
const maxWaitingPerConnection = 8

// waitForTier lets a request wait whose last read has left partitions to the remote tier. It answers if the request has waited enough.
//
// The request waits no longer than RemoteWait. It waits beyond its own max.wait.ms only for records that are on their way, and only
// while it has nothing else to send: Kafka answers a fetch of remote records with them, however short its wait.
func (c *Call) waitForTier(found *readResult) {
	now := c.service.Now()
	if c.began == nil {
		c.began = new(now.Add(-c.waited))
	}
	c.waited = max(c.waited, now.Sub(*c.began)) // the timers count too, so a clock that is set back cannot prolong the request
	remoteLeft := c.service.RemoteWait() - c.waited
	ownLeft := c.maxWait - c.waited
	switch {
	case remoteLeft <= 0:
		if len(found.pending) > 0 {
			c.service.remoteExpired.Add(1)
		}
		c.reply(found.answers)
	case c.request.Ahead() >= maxWaitingPerConnection:
		c.reply(found.answers)
	case ownLeft > 0:
		closeRecords(found.answers)
		c.wait(min(ownLeft, remoteLeft), max(c.minBytes, 1), found.pending)
	case found.size == 0 && len(found.pending) > 0:
		c.wait(remoteLeft, 1, found.pending)
	default:
		c.reply(found.answers)
	}
}

// RemoteExpired returns how many requests were answered without their remote records because RemoteWait had passed.
func (s *Service) RemoteExpired() int64 { return s.remoteExpired.Load() }
