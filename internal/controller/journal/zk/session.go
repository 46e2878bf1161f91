package zk

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/controller/journal/zk/transport"

	gozk "github.com/go-zookeeper/zk"
)

// session is one ZooKeeper session, which may span several connections. After an expiry, the
// library would silently continue in a new session. This type prevents that: once the session has
// ended, all its requests fail.
type session struct {
	c      *Client
	conn   *gozk.Conn
	dialer *transport.Dialer
	over   chan struct{} // closed when the session has expired or the client was closed

	// Client.mu guards the following fields.
	connected bool
	// began is true once ZooKeeper has assigned a session id.
	began bool
	// fresh is true once the connected ZooKeeper server has caught up with its ensemble; see
	// refresh.
	fresh  bool
	since  time.Time // when the session last connected or disconnected
	isOver bool
	// outdated is a message for the operator if the servers were found to have lost transactions;
	// see Client.examine. It is "" while the session is connected.
	outdated string
}

var errSessionOver = errors.New("the session with ZooKeeper has ended")

// run opens a session, and opens a new session whenever the current session expires.
func (c *Client) run() {
	unwatch := c.o.Problems.Watch(c.reportOutage)
	defer unwatch()
	for c.ctx.Err() == nil {
		s, ended, err := c.open()
		if err != nil { // not expected, because transport.ParseConnect has validated the addresses
			c.log.Error("cannot create a session with ZooKeeper", "error", err)
			return
		}
		c.watch(s)
		expired := s.ended()
		s.end(nil)
		if expired {
			// The session has expired, so drop the connection without waiting for ZooKeeper to
			// confirm the close.
			s.dialer.Close()
			c.wg.Go(s.conn.Close)
			continue
		}
		s.conn.Close()
		s.dialer.Close()
		<-ended
	}
}

// open starts a session. ended is closed when the library has stopped all its goroutines.
func (c *Client) open() (s *session, ended chan struct{}, err error) {
	s = &session{c: c, over: make(chan struct{}), since: time.Now()}
	s.dialer = transport.NewDialer(c.o.Dial, c.o.SessionTimeout*2/3)
	c.mu.Lock()
	defer c.mu.Unlock()
	conn, events, err := gozk.Connect(c.hosts, c.o.SessionTimeout,
		gozk.WithDialer(s.dialer.Dial),
		gozk.WithHostProvider(&transport.Hosts{}),
		gozk.WithLogger(libraryLog{c.log}),
		gozk.WithEventCallback(s.event),
		gozk.WithMaxBufferSize(maxReply),
	)
	if err != nil {
		return nil, nil, err
	}
	s.conn = conn
	ended = make(chan struct{})
	c.wg.Go(func() {
		defer close(ended)
		// Drain the channel. s.event has already handled each event.
		for range events {
		}
	})
	c.current = s
	c.notify()
	return s, ended, nil
}

// maxReply limits the size of a response: the names of a million znodes fit.
const maxReply = 48 << 20

// event tracks the state of the session. The library calls event synchronously, before it
// reconnects or sends further requests.
func (s *session) event(ev gozk.Event) {
	if ev.Type != gozk.EventSession {
		return
	}
	switch ev.State {
	case gozk.StateHasSession:
		s.setConnected(true, ev.Server)
	case gozk.StateDisconnected:
		s.setConnected(false, ev.Server)
	case gozk.StateExpired:
		s.end(gozk.ErrSessionExpired)
	}
}

func (s *session) setConnected(connected bool, server string) {
	c := s.c
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.connected == connected || s.isOver {
		return
	}
	if connected && s.began {
		c.log.Info("reconnected to ZooKeeper", "server", server, "after", time.Since(s.since).Round(time.Millisecond))
	} else if connected {
		c.log.Info("connected to ZooKeeper", "server", server)
	} else if c.ctx.Err() == nil {
		c.log.Warn("lost the connection to ZooKeeper, reconnecting", "server", server)
	}
	s.connected, s.since = connected, time.Now()
	s.began = s.began || connected
	s.outdated = ""
	c.notify()
}

// end marks the ZooKeeper session as ended. Once it returns, the session sends no more requests. If
// this node was elected controller in the session, it has also stopped leading.
func (s *session) end(why error) {
	s.dialer.Deny()
	c := s.c
	c.mu.Lock()
	if s.isOver {
		c.mu.Unlock()
		return
	}
	s.isOver, s.connected = true, false
	if c.current == s {
		c.current = nil
	}
	engines := slices.Clone(c.engines)
	c.notify()
	c.mu.Unlock()
	if why != nil {
		c.log.Warn("the session with ZooKeeper has ended, starting a new one", "error", why)
	}
	for _, e := range engines {
		e.expired(s)
	}
	close(s.over)
}

// notify wakes all callers that wait for a change. The caller must hold c.mu.
func (c *Client) notify() {
	close(c.changed)
	c.changed = make(chan struct{})
}

const (
	firstReminder = 10 * time.Second
	nextReminders = time.Minute
)

// watch blocks until the session has ended. Whenever ZooKeeper is unreachable, it looks for the
// cause and logs periodic warnings.
func (c *Client) watch(s *session) {
	var reminded, warnedOfAge time.Time
	for c.awaitOutage(s) {
		outdated := c.examine(s)
		c.mu.Lock()
		away, began, connected := time.Since(s.since), s.began, s.connected
		if !connected {
			s.outdated = outdated
		}
		c.mu.Unlock()
		switch {
		case connected || !began:
		case outdated != "":
			if time.Since(warnedOfAge) >= nextReminders {
				warnedOfAge = time.Now()
				c.log.Warn(
					"ZooKeeper has lost its data, or is older than what this broker has seen; this broker continues with its current metadata, which cannot change",
					"connect", c.o.Connect, "cause", outdated,
					"action", c.outdatedAction())
			}
		case away >= firstReminder && time.Since(reminded) >= nextReminders:
			reminded = time.Now()
			c.log.Warn(
				"ZooKeeper does not answer, retrying; this broker continues with its current metadata, which cannot change until then",
				"connect", c.o.Connect, "away", away.Round(time.Second), "error", s.outageReason())
		}
	}
}

// awaitOutage returns true once the session has been disconnected for examineEvery. It returns
// false if the session ends first.
func (c *Client) awaitOutage(s *session) bool {
	for {
		c.mu.Lock()
		connected, changed := s.connected, c.changed
		c.mu.Unlock()
		var due <-chan time.Time
		if !connected {
			due = time.After(examineEvery)
		}
		select {
		case <-due:
			return true
		case <-changed:
		case <-s.over:
			return false
		case <-c.ctx.Done():
			return false
		}
	}
}

// live waits until there is a ZooKeeper session that has not ended, and returns it. The session may
// be temporarily disconnected.
//
// On a new session, live first sends a sync request, because the server may lag behind its
// ensemble. The session then sees every write that any client saw before it began.
func (c *Client) live(ctx context.Context) (*session, error) {
	for {
		s, err := c.begun(ctx)
		if err == nil {
			err = s.refresh(ctx)
		}
		if !errors.Is(err, errSessionOver) {
			return s, err
		}
	}
}

func (c *Client) begun(ctx context.Context) (*session, error) {
	for {
		c.mu.Lock()
		s, changed, closed := c.current, c.changed, c.closed
		began := s != nil && s.began
		c.mu.Unlock()
		if began && !closed {
			return s, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-c.ctx.Done():
			return nil, ErrClosed
		}
	}
}

// refresh sends a sync request before the first read of a new session. That makes the connected
// ZooKeeper server catch up with its leader. Otherwise the new session could read older data than
// the previous session did, because ZooKeeper rules that out only within a session.
func (s *session) refresh(ctx context.Context) error {
	s.c.mu.Lock()
	fresh := s.fresh
	s.c.mu.Unlock()
	if fresh {
		return nil
	}
	err := s.sync(ctx)
	if err == nil {
		s.c.mu.Lock()
		s.fresh = true
		s.c.mu.Unlock()
	}
	return err
}

// await waits until the session is connected.
func (s *session) await(ctx context.Context) error {
	for {
		s.c.mu.Lock()
		connected, changed := s.connected, s.c.changed
		s.c.mu.Unlock()
		if connected {
			return nil
		}
		select {
		case <-changed:
		case <-s.over:
			return errSessionOver
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// id returns the id of the session, as used for the owner of ephemeral znodes.
func (s *session) id() int64 { return s.conn.SessionID() }

// libraryLog logs the messages of the ZooKeeper client library. It uses level DEBUG, because the
// library repeats them every second while a server is unreachable. The operator still learns of the
// outage, because this package logs it once itself.
type libraryLog struct{ log *slog.Logger }

func (l libraryLog) Printf(format string, args ...any) {
	if l.log.Enabled(context.Background(), slog.LevelDebug) {
		l.log.Debug("zookeeper client: " + fmt.Sprintf(format, args...))
	}
}

// answered reports whether err is nil or an error code from the ZooKeeper server. After any other
// error, the outcome of the request is unknown.
func answered(err error) bool {
	answers := []error{
		gozk.ErrNoNode, gozk.ErrNodeExists, gozk.ErrBadVersion, gozk.ErrNotEmpty, gozk.ErrNoAuth, gozk.ErrInvalidACL,
		gozk.ErrNoChildrenForEphemerals, gozk.ErrAuthFailed, gozk.ErrBadArguments, gozk.ErrAPIError, gozk.ErrInvalidFlags,
		gozk.ErrInvalidPath,
	}
	return err == nil || slices.ContainsFunc(answers, func(answer error) bool { return errors.Is(err, answer) })
}

// ended reports whether an error means that the session cannot be used any more.
func ended(err error) bool {
	return errors.Is(err, errSessionOver) || errors.Is(err, ErrClosed) ||
		errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// do runs f, which sends requests to ZooKeeper, and waits for its result. do returns at once when
// the session or ctx ends. In that case f may still be running, and the caller must not read the
// variables that f writes.
func (s *session) do(ctx context.Context, f func() error) error {
	select {
	case s.c.slots <- struct{}{}:
	case <-s.over:
		return errSessionOver
	case <-ctx.Done():
		return ctx.Err()
	}
	s.c.mu.Lock()
	if s.c.closed || s.isOver {
		s.c.mu.Unlock()
		<-s.c.slots
		return errSessionOver
	}
	s.c.wg.Add(1)
	s.c.mu.Unlock()
	done := make(chan error, 1)
	go func() {
		defer s.c.wg.Done()
		err := f()
		<-s.c.slots
		done <- err
	}()
	select {
	case err := <-done:
		if errors.Is(err, gozk.ErrSessionExpired) {
			return errSessionOver
		}
		if errors.Is(err, gozk.ErrNoAuth) {
			return fmt.Errorf(
				"%w: the ACLs of a znode do not allow it to this process; it must log in at ZooKeeper as the user, or with the name of the certificate, that owns the znodes",
				err)
		}
		if errors.Is(err, gozk.ErrInvalidACL) {
			return fmt.Errorf(
				"%w: ZooKeeper does not know who this process is, so it cannot own znodes; the server needs authProvider.sasl for a login, and must ask for certificates (ssl.clientAuth)",
				err)
		}
		return err
	case <-s.over:
		return errSessionOver
	case <-ctx.Done():
		return ctx.Err()
	}
}

// retry calls f until the ZooKeeper server responds, with either success or an error code.
func (s *session) retry(ctx context.Context, f func() error) error {
	pauses := backoff.Backoff{First: 5 * time.Millisecond, Max: time.Second}
	for {
		err := f()
		if answered(err) || ended(err) {
			return err
		}
		s.c.log.Debug("retrying a request to ZooKeeper", "error", err)
		if err := s.await(ctx); err != nil {
			return err
		}
		select {
		case <-time.After(pauses.Next()):
		case <-s.over:
			return errSessionOver
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// ended reports whether the session has ended. It takes no lock, so the caller may hold Engine.mu.
func (s *session) ended() bool {
	select {
	case <-s.over:
		return true
	default:
		return false
	}
}
