package fetch

import "time"

// A partition whose records exist only in the remote tier is read like any other, and the read
// never blocks. It has one of three results:
//
//   - The records are already downloaded. They are sent at once, regardless of min.bytes, because
//     waiting would not add to them.
//   - A download is in progress. Its completion ends the long poll. The download continues if the
//     request is answered earlier.
//   - The remote tier has failed. The error is sent with the next records of another partition, or
//     when the wait is over. Clients retry without a pause, so an immediate error would make them
//     spin for as long as the store is down.
//
// Remote partitions never delay the local records of the same request.

// defaultRemoteWait is the default of remote.fetch.max.wait.ms.
const defaultRemoteWait = 500 * time.Millisecond

// maxWaitingPerConnection is how many Fetch requests of a connection may wait for the remote store.
// Each of them holds at least one batch in memory, even if the client reads no responses.
//
// Further requests are answered without waiting. That causes no busy loop in the client, because
// their responses queue behind those of the waiting requests.
const maxWaitingPerConnection = 8

// waitForTier starts a long poll for a request whose remote reads are pending or have failed, or
// replies if the request has waited long enough.
//
// The request waits no longer than RemoteWait. It waits beyond its own max.wait.ms only for a
// download in progress, and only while it has no other records to send. This matches Kafka, which
// returns remote records however short max.wait.ms is.
func (c *Call) waitForTier(found *readResult) {
	now := c.service.Now()
	if c.began == nil {
		c.began = new(now.Add(-c.waited))
	}
	c.waited = max(c.waited, now.Sub(*c.began)) // never decreases, so setting the clock back cannot prolong the request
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

// RemoteExpired returns how many requests were answered without their remote records because
// RemoteWait had passed.
func (s *Service) RemoteExpired() int64 { return s.remoteExpired.Load() }
