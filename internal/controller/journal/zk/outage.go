package zk

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/controller/journal/zk/transport"
)

// A ZooKeeper server refuses a client that has seen a higher zxid than the server has. That
// protects the brokers from a server that has lost its data or was restored from a backup. But the
// server just closes the connection, exactly as if it were starting or had no quorum. To tell these
// cases apart, the client asks for the server's last zxid with the four-letter command srvr.
//
// The client must not get the zxid by opening a new session, because each new session raises the
// server's zxid. After enough attempts, the stale server would accept the brokers again.

const (
	// examineEvery is how often a client that ZooKeeper refuses checks whether the servers have
	// lost transactions.
	examineEvery = 2 * time.Second
	maxSrvrBytes = 4 << 10
)

// examine returns an explanation if the ZooKeeper servers refuse the session because their last
// zxid is below the one that this client has seen. It returns "" if the cause is unknown, or if any
// server is up to date.
func (c *Client) examine(s *session) (outdated string) {
	seen := s.dialer.LastZxid()
	if seen == 0 || !s.dialer.WasRefused() {
		return ""
	}
	for _, addr := range c.hosts {
		last, err := c.lastTransaction(addr)
		if err != nil {
			continue
		}
		if last >= seen {
			return ""
		}
		outdated = fmt.Sprintf("the last transaction of %s is %#x, but this broker has seen %#x", addr, last, seen)
	}
	return outdated
}

// lastTransaction returns the last zxid of a server.
func (c *Client) lastTransaction(addr string) (zxid int64, err error) {
	text, err := c.serverStatus(c.ctx, addr, "Zxid")
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(text, 0, 64)
}

// serverStatus returns a field of a server's answer to the command srvr, which ZooKeeper always
// allows.
func (c *Client) serverStatus(ctx context.Context, addr, field string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, transport.MinDialTimeout)
	defer cancel()
	conn, err := c.o.DialWithoutLogin(ctx, addr)
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.Close() }()
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	if _, err := io.WriteString(conn, "srvr"); err != nil {
		return "", err
	}
	// Ignore read errors, because the server may reset the connection after its answer.
	text, _ := io.ReadAll(io.LimitReader(conn, maxSrvrBytes))
	for line := range strings.Lines(string(text)) {
		if value, found := strings.CutPrefix(line, field+": "); found && strings.HasSuffix(line, "\n") {
			return strings.TrimSpace(value), nil
		}
	}
	return "", fmt.Errorf("the server does not report its %s", field)
}

// reportOutage reports a health problem while the client has no connection to ZooKeeper.
func (c *Client) reportOutage(report health.Report) {
	c.mu.Lock()
	s := c.current
	if s == nil || s.connected || c.closed {
		c.mu.Unlock()
		return
	}
	since, outdated := s.since, s.outdated
	c.mu.Unlock()
	if outdated != "" {
		report(health.Problem{Kind: health.ZooKeeperOutdated, Subject: c.o.Connect, Detail: outdated, Since: since})
		return
	}
	report(health.Problem{Kind: health.ZooKeeperUnreachable, Subject: c.o.Connect, Detail: s.outageReason(), Since: since})
}

// outageReason describes why the last attempt to connect has failed.
func (s *session) outageReason() string {
	err := s.dialer.LastError()
	switch {
	case err == nil:
		return "there is no answer"
	case transport.RefusesSession(err) && s.dialer.LastZxid() > 0:
		return "the server closes the connection: it is starting, has no quorum, or refuses the session because its data is older than what this broker has seen"
	}
	return err.Error()
}

// noteResult reports err as a health problem of the named task, or clears the problem if err is
// nil. It also clears it if err only says that the ZooKeeper session has ended, or that this node
// is no longer the active controller.
func (c *Client) noteResult(task string, err error) {
	if isDeposed(err) {
		err = nil
	}
	c.o.Problems.Track(health.ZooKeeperRequestsFail, task, err)
}

// outdatedAction returns the advice for the operator when ZooKeeper has lost transactions that this
// broker has already seen.
func (c *Client) outdatedAction() string {
	const action = "start ZooKeeper with its newest dataDir and dataLogDir; if those are lost for good, stop the brokers and run gregor recover --config FILE"
	return strings.TrimSuffix(action+"; "+c.o.BeginAnew, "; ")
}
