package forward

import (
	"context"
	"errors"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/neterr"
	"gregor/internal/base/wake"
	"gregor/internal/controller"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// run is the goroutine that sends waiting calls to the active controller. While calls are pending,
// it polls for a change of the leader, so that calls to a former controller are sent again to its
// successor.
func (f *Forwarder) run() {
	ticker := time.NewTicker(leaderCheck)
	defer ticker.Stop()
	ticking := true
	for {
		select {
		case <-f.ctx.Done():
			return
		case <-f.wake:
		case <-ticker.C:
		}
		busy := f.step()
		if busy != ticking {
			ticking = busy
			if busy {
				ticker.Reset(leaderCheck)
			} else {
				ticker.Stop()
			}
		}
	}
}

// step times out overdue calls, connects to the leader if necessary, and sends the calls that are
// ready. It reports whether it must be called again.
func (f *Forwarder) step() bool {
	now, leader := time.Now(), f.o.Leader()
	f.mu.Lock()
	var late, ready []*call
	for c := range f.calls {
		if now.After(c.deadline) || c.ctx.Err() != nil {
			late = append(late, c)
			delete(f.calls, c)
		}
	}
	f.waiting = slices.DeleteFunc(f.waiting, func(c *call) bool { _, there := f.calls[c]; return !there })
	var old *peer.Conn
	if f.link != nil && f.linked != leader && leader >= 0 {
		old, f.link = f.link, nil
	}
	local := f.isLocal(leader)
	if f.link != nil || leader != f.linked {
		f.mustProbe = false
	}
	if local || f.link != nil {
		f.waiting = slices.DeleteFunc(f.waiting, func(c *call) bool {
			if now.Before(c.earliest) {
				return false
			}
			ready = append(ready, c)
			return true
		})
	} else if leader >= 0 && (f.mustProbe || len(f.waiting) > 0) && f.dialing < 0 && !now.Before(f.redialAt) {
		ctx, cancel := clock.WithSilenceLimit(f.ctx, dialTimeout)
		f.dialing, f.cancelDial = leader, cancel
		f.wg.Go(func() { f.dial(ctx, leader) })
	} else if leader >= 0 && f.dialing >= 0 && f.dialing != leader {
		// Stop connecting to the former leader. If its host is unreachable, the attempt would last
		// until dialTimeout.
		f.cancelDial()
	}
	link, busy := f.link, f.mustProbe || len(f.calls) > 0
	f.mu.Unlock()

	if old != nil {
		f.o.Logger.Debug("another node is the active controller", "leader", leader)
		// The calls in flight on this connection fail, and are then retried.
		old.Abort()
	}
	for _, c := range late {
		c.done(controller.Refusal(c.req, kerr.RequestTimedOut))
	}
	for _, c := range ready {
		if local {
			f.ask(c)
		} else {
			f.send(link, c)
		}
	}
	return busy
}

// dial connects to the active controller, whose node id is given.
func (f *Forwarder) dial(ctx context.Context, leader int32) {
	addr, ok := f.o.Endpoint(leader)
	var conn *peer.Conn
	err := errors.New("the address of its controller listener is unknown")
	if ok {
		// An Envelope names no cluster, so the controller of another cluster would carry it out.
		options := peer.Options{Addr: addr, ClientID: clientID, Dial: f.o.Dial, AnyOrder: true, Logger: f.o.Logger}
		conn, err = peer.DialNode(ctx, f.o.ClusterID, leader, options)
	}
	if f.o.WrongEndpoint != nil && errors.Is(err, peer.ErrWrongNode) {
		f.o.WrongEndpoint(leader, addr)
	}
	if err == nil && conn.IsStarting() {
		conn.Close()
		err = errors.New("it has been restarted, and is not ready yet")
	}
	f.mu.Lock()
	gaveUp := errors.Is(ctx.Err(), context.Canceled)
	f.cancelDial()
	f.dialing, f.cancelDial = -1, nil
	if err == nil && f.closed {
		f.mu.Unlock()
		conn.Close()
		return
	}
	if err != nil {
		if !gaveUp {
			f.redialAt = time.Now().Add(redialAfter)
		}
		if f.ctx.Err() == nil && !gaveUp && f.logged != err.Error() {
			f.logged = err.Error()
			f.o.Logger.Warn("cannot connect to the active controller, retrying; changes of the metadata wait until then",
				"controller", leader, "address", addr, "error", err.Error(), "retry_in", redialAfter.String())
		}
	} else {
		f.link, f.linked, f.logged = conn, leader, ""
		f.refusedSince = time.Time{}
		f.wg.Go(func() { f.watch(conn) })
	}
	f.mu.Unlock()
	if f.o.ProcessEnded != nil && neterr.IsRefused(err) {
		f.o.ProcessEnded(leader)
	}
	wake.Up(f.wake)
}

// watch waits until conn ends, and then stops using it.
func (f *Forwarder) watch(conn *peer.Conn) {
	select {
	case <-conn.Done():
	case <-f.ctx.Done():
		return
	}
	conn.Close()
	f.stopUsing(conn)
	wake.Up(f.wake)
}

// drop closes the connection to the remote controller.
func (f *Forwarder) drop() {
	f.mu.Lock()
	link := f.link
	f.link = nil
	f.mu.Unlock()
	if link != nil {
		link.Close()
	}
}

// stopUsing makes sure that no further call uses a connection.
func (f *Forwarder) stopUsing(conn *peer.Conn) {
	f.mu.Lock()
	if f.link == conn {
		f.link = nil
		f.mustProbe = f.o.ProcessEnded != nil
	}
	f.mu.Unlock()
	conn.Abort()
}

// send sends a call to a remote controller.
func (f *Forwarder) send(conn *peer.Conn, c *call) {
	if c.from.Broker || isNodeRequest(c.req) {
		conn.Send(c.req, func(resp kmsg.Response, err error) { f.answered(conn, c, resp, err) })
		return
	}
	envelope := wrap(c.from, c.req)
	if envelope == nil {
		f.answered(conn, c, nil, wire.TooLong(c.req))
		return
	}
	conn.Send(envelope, func(resp kmsg.Response, err error) {
		offset := int64(-1)
		if err == nil {
			e := resp.(*kmsg.EnvelopeResponse)
			offset = wire.MetadataOffset(&e.UnknownTags)
			resp, err = unwrap(c.req, e)
		}
		if err != nil || f.o.Applied == nil || f.o.Applied() >= offset || !f.later(func() {
			f.awaitApplied(c, offset)
			f.answered(conn, c, resp, nil)
		}) {
			f.answered(conn, c, resp, err)
		}
	})
}

// later runs the given function in a new goroutine, which Close waits for. If the Forwarder is
// already closed, it runs nothing and returns false.
func (f *Forwarder) later(do func()) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.closed {
		f.wg.Go(do)
	}
	return !f.closed
}

// awaitApplied waits until this node has applied the metadata log up to offset. It gives up
// silently after a timeout.
func (f *Forwarder) awaitApplied(c *call, offset int64) {
	ctx, cancel := context.WithTimeout(c.ctx, min(appliedWithin, time.Until(c.deadline)/2))
	defer cancel()
	ticker := time.NewTicker(time.Millisecond)
	defer ticker.Stop()
	for f.o.Applied() < offset {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		case <-f.ctx.Done():
			return
		}
	}
}

// answered handles the response or error of a call.
func (f *Forwarder) answered(conn *peer.Conn, c *call, resp kmsg.Response, err error) {
	switch refusal := (*kerr.Error)(nil); {
	case errors.Is(err, peer.ErrUnsupported):
		f.finish(c, controller.Refusal(c.req, kerr.UnsupportedVersion))
	case errors.Is(err, wire.ErrTooLong): // a retry would fail in the same way
		f.o.Logger.Warn("cannot send a request to the controller", "error", err.Error())
		f.finish(c, controller.RefusalText(c.req, kerr.InvalidRequest, err.Error()))
	case errors.As(err, &refusal) && refusal != kerr.NotController:
		f.finish(c, controller.Refusal(c.req, refusal))
	case errors.Is(err, peer.ErrBusy):
		f.retry(c)
	// The connection has failed, or has delivered an invalid response.
	case err != nil && refusal == nil:
		f.stopUsing(conn)
		f.retry(c)
	case err != nil || controller.IsNotController(resp):
		if conn != nil && (f.leaderIsElsewhere(conn) || f.hasRefusedTooLong()) {
			f.stopUsing(conn)
		}
		f.retry(c)
	default:
		f.mu.Lock()
		f.refusedSince = time.Time{}
		f.mu.Unlock()
		f.finish(c, resp)
	}
}

// hasRefusedTooLong records a NOT_CONTROLLER. A stale DNS record may have led the connection to
// another controller, which cannot say so. Only a new connection looks the name up again.
func (f *Forwarder) hasRefusedTooLong() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.refusedSince.IsZero() {
		f.refusedSince = time.Now()
	}
	return time.Since(f.refusedSince) >= maxRefusal
}

// leaderIsElsewhere reports whether the leader's current address differs from the address of conn.
// Another controller may now be listening at the old address.
func (f *Forwarder) leaderIsElsewhere(conn *peer.Conn) bool {
	leader := f.o.Leader()
	if leader < 0 {
		return false
	}
	addr, ok := f.o.Endpoint(leader)
	return ok && addr != conn.Addr()
}

// Obstacle says why there is no connection to the active controller. It returns "" if there is one,
// or if the cause is not known.
func (f *Forwarder) Obstacle() string {
	if f.o.Leader() < 0 {
		return "no active controller is known"
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.link != nil {
		return ""
	}
	return f.logged
}
