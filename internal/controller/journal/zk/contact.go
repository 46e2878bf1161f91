package zk

import (
	"errors"
	"time"

	gozk "github.com/go-zookeeper/zk"
)

// Contact returns how long the client has had access to the metadata log in ZooKeeper. While the
// client is disconnected or lacks read permission, the result is the duration of that outage,
// negated.
func (c *Client) Contact() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.lockedOut:
		return -time.Since(c.accessChanged)
	case c.current == nil: // ZooKeeper has just ended the session
		return 0
	case c.current.connected:
		return min(time.Since(c.current.since), time.Since(c.accessChanged))
	}
	return -time.Since(c.current.since)
}

// noteAccess records whether ZooKeeper's ACLs deny this client access to the metadata log. err is
// the result of an attempt to read that log.
func (c *Client) noteAccess(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lockedOut && err == nil || !c.lockedOut && errors.Is(err, gozk.ErrNoAuth) {
		c.lockedOut = !c.lockedOut
		c.accessChanged = time.Now()
	}
}
