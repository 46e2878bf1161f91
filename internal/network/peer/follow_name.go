package peer

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"gregor/internal/base/clock"
)

const (
	lookupEvery = 5 * time.Second
	// movedAfter is the number of lookups in a row that must lack the peer's IP address. One is not
	// enough, because name servers disagree while a change spreads.
	movedAfter = 3
)

// followName ends the connection once its host name leads elsewhere. This is how a node leaves a
// wrong peer that cannot say who it is, such as one of Apache Kafka.
func (c *Conn) followName() {
	host, _, err := net.SplitHostPort(c.o.Addr)
	remote, isTCP := c.net.RemoteAddr().(*net.TCPAddr)
	if err != nil || !isTCP || net.ParseIP(host) != nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	c.wg.Go(func() {
		<-c.done
		cancel()
	})
	c.wg.Go(func() {
		misses := 0
		for misses < movedAfter {
			if !clock.Sleep(ctx, lookupEvery) {
				return
			}
			// A failed lookup counts for nothing, so that an outage of DNS ends no connection.
			found, err := c.o.LookupIP(ctx, "ip", host)
			if slices.ContainsFunc(found, remote.IP.Equal) {
				misses = 0
			} else if err == nil {
				misses++
			}
		}
		c.fail(fmt.Errorf("%w, because the name %s no longer leads to %s", ErrClosed, host, remote.IP))
	})
}
