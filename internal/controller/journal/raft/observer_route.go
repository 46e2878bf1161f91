package raft

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/controller/journal"
	"gregor/internal/network/peer"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// route is the state of an observer's search for the leader. The observer tries the known
// controllers in turn, until a controller leads or names the leader.
type route struct {
	conn *peer.Conn // conn is nil while the observer is not connected.
	to   target
	last int32 // last is the previous leader, which is tried first, or -1.
	// isLearned is set once the address of conn is stored as the leader's. That happens only once,
	// because the name may lead elsewhere later, and must then stay forgotten.
	isLearned bool
	// next is the round-robin position in the list of controllers to try.
	next  int
	tried int // tried counts the attempts since a leader last responded.
	// slow is the address of a controller that timed out at slowAt and is skipped for now, or "".
	// avoided counts the connection attempts since that timeout.
	slow    string
	slowAt  time.Time
	avoided int
	// logged contains the failures that were logged since a leader last responded.
	logged map[string]bool
}

// target is a controller to connect to.
type target struct {
	id   int32 // id is -1 for a bootstrap address whose node id is unknown.
	addr string
}

const (
	observerDialTimeout = 2 * time.Second
	// minRetryPause and maxRetryPause bound the pause between attempts to reach the leader.
	minRetryPause = 20 * time.Millisecond
	maxRetryPause = 500 * time.Millisecond
	// maxAvoidance is how long a controller is skipped after a timeout.
	maxAvoidance = 2 * time.Second
	maxLogged    = 100
)

// connect connects to the leader or, if no leader is known, to the next known controller.
func (e *Observer) connect() {
	e.startReminding()
	to, ok := e.nextTarget()
	if !ok {
		e.logOnce("no controller is known; set controller.quorum.bootstrap.servers or controller.quorum.voters", target{}, nil)
		e.later(maxRetryPause, e.connect)
		return
	}
	e.route.to = to
	e.wg.Go(func() {
		ctx, cancel := clock.WithSilenceLimit(e.ctx, observerDialTimeout)
		defer cancel()
		conn, err := peer.DialMember(ctx, e.peerOptions(to.addr))
		it := task{do: func() error { return e.connected(to, conn, err) }}
		if err == nil {
			it.drop = conn.Close
		}
		if !e.addTask(it) && err == nil {
			conn.Close()
		}
	})
}

// countAttempt counts a connection attempt, and decides when to retry r.slow, the controller that
// timed out. That controller may have recovered and become the leader. It is retried after a few
// passes over all controllers or, if attempts are far apart, after maxAvoidance.
func (r *route) countAttempt(candidates int) {
	r.avoided++
	if r.avoided > 4*candidates || time.Since(r.slowAt) >= maxAvoidance {
		r.slow = ""
	}
}

func (e *Observer) nextTarget() (target, bool) {
	e.route.countAttempt(len(e.candidates()))
	if e.leader >= 0 {
		if addr, ok := e.Address(e.leader); ok {
			return target{e.leader, addr}, true
		}
	}
	if last := e.route.last; last >= 0 {
		e.route.last = -1
		if addr, ok := e.Address(last); ok && addr != e.route.slow {
			return target{last, addr}, true
		}
	}
	list := e.candidates()
	if len(list) == 0 {
		return target{}, false
	}
	to := list[e.route.next%len(list)]
	e.route.next++
	if to.addr == e.route.slow && len(list) > 1 {
		// Skip the controller that recently timed out. Each attempt would cost another timeout,
		// while a different controller may already lead.
		to = list[e.route.next%len(list)]
		e.route.next++
	}
	return to, true
}

// candidates returns all known controllers, each address once.
func (e *Observer) candidates() []target {
	var list []target
	add := func(id int32, addr string) {
		if addr != "" && id != e.o.NodeID && !slices.ContainsFunc(list, func(t target) bool { return t.addr == addr }) {
			list = append(list, target{id, addr})
		}
	}
	for _, v := range e.Voters() {
		add(v.ID, v.Addr(e.o.Listener))
	}
	for _, v := range e.o.Voters {
		add(v.ID, v.Addr(e.o.Listener))
	}
	for _, addr := range e.o.Bootstrap {
		add(-1, addr)
	}
	return list
}

// learn stores the address of a controller.
func (e *Observer) learn(id int32, host string, port int) {
	if id < 0 || host == "" || port <= 0 || port > 1<<16-1 {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if _, ok := e.learned[id]; ok || len(e.learned) < maxObservers {
		e.learned[id] = journal.Endpoint{Host: host, Port: uint16(port)}
	}
}

func (e *Observer) connected(to target, conn *peer.Conn, err error) error {
	if err != nil {
		e.logOnce("cannot connect to a controller", to, err)
		e.noteSlow(to, err)
		e.Forget(to.id, to.addr)
		e.reconnect(to)
		return nil
	}
	e.route.conn = conn
	e.route.isLearned = false
	e.beginCheck()
	e.sendFetch()
	return nil
}

// noteSlow marks a controller as slow if err is a timeout, which suggests a hung process or lost
// packets.
func (e *Observer) noteSlow(to target, err error) {
	if errors.Is(err, peer.ErrTimeout) || errors.Is(err, context.DeadlineExceeded) {
		e.route.slow, e.route.avoided = to.addr, 0
		e.route.slowAt = time.Now()
	}
}

// disconnect closes the current connection, and discards the state that belongs to it.
func (e *Observer) disconnect() {
	e.dropSnapshot()
	e.endCheck()
	if e.route.conn != nil {
		e.route.conn.Abort()
		e.route.conn = nil
	}
}

// abandon logs why the observer leaves a controller, and looks for the leader again.
func (e *Observer) abandon(why string, to target, err error) {
	e.logOnce(why, to, err)
	e.reconnect(to)
}

// reconnect closes the connection to a controller, and schedules the next attempt to find the
// leader.
func (e *Observer) reconnect(to target) {
	e.disconnect()
	delay := time.Duration(0)
	if to.id >= 0 && to.id == e.leader {
		if e.route.tried == 0 {
			e.route.last = e.leader // The leader worked until now, so retry it first.
		}
		e.follow(e.epoch, -1)
	}
	e.route.tried++
	if e.route.tried > 1 {
		// Double the pause after each round through all controllers.
		rounds := e.route.tried / max(len(e.candidates()), 1)
		delay = backoff.Doubled(minRetryPause, maxRetryPause, rounds)
	}
	e.later(delay, e.connect)
}

// later runs f on the event loop after the delay d.
func (e *Observer) later(d time.Duration, f func()) {
	if d == 0 {
		e.enqueue(func() error { f(); return nil })
		return
	}
	e.wg.Go(func() {
		if clock.Sleep(e.ctx, d) {
			e.enqueue(func() error { f(); return nil })
		}
	})
}

// redirect connects to the leader that a controller has named.
func (e *Observer) redirect(epoch, leader int32) {
	e.disconnect()
	from := e.route.to
	if addr, ok := e.Address(leader); ok && addr == e.route.slow {
		leader = -1 // The named leader has just timed out, so ignore the hint.
	}
	if epoch >= e.epoch && leader >= 0 && leader != from.id {
		e.follow(epoch, leader)
		e.route.tried++
		// Slow down, in case two controllers keep redirecting to each other.
		if e.route.tried > 8 {
			e.later(minRetryPause, e.connect)
			return
		}
		e.connect()
		return
	}
	if epoch > e.epoch || from.id >= 0 && from.id == e.leader {
		e.follow(max(epoch, e.epoch), -1)
	}
	e.reconnect(from)
}

// logOnce logs a failure to reach the leader, unless the same failure was already logged in this
// outage. It also reports the failure as a health problem, which lasts until a leader responds.
func (e *Observer) logOnce(what string, to target, err error) {
	text, detail := what+to.addr, what
	if err != nil {
		text += err.Error()
		detail = fmt.Sprintf("%s (%s): %v", what, to.addr, err)
	}
	e.problems.Set(health.NoMetadataLeader, "", detail)
	if e.ctx.Err() != nil || e.route.logged[text] || len(e.route.logged) >= maxLogged {
		return
	}
	if e.route.logged == nil {
		e.route.logged = make(map[string]bool)
	}
	e.route.logged[text] = true
	if err != nil {
		e.o.Logger.Warn(what, "controller", to.id, "address", to.addr, "error", err.Error())
	} else {
		e.o.Logger.Warn(what)
	}
}

// sendFetch sends the next fetch, of the log or of a snapshot.
func (e *Observer) sendFetch() {
	conn, to := e.route.conn, e.route.to
	if conn == nil {
		return // The connection was lost meanwhile.
	}
	if e.fetch != nil {
		req := partRequest(e.o.NodeID, e.epoch, e.fetch.c.ID(), e.fetch.pos)
		req.ClusterID = new(e.o.ClusterID)
		req.Topics[0].Partitions[0].ReplicaDirectoryID = e.o.DirectoryID
		conn.Send(req, func(resp kmsg.Response, err error) {
			e.enqueue(func() error { return e.handlePart(conn, to, resp, err) })
		})
		return
	}
	conn.SendFetch(e.request(), func(f *peer.Fetched, err error) {
		if !e.enqueue(func() error { return e.handleFetch(conn, to, f, err) }) && f != nil {
			f.Release()
		}
	})
}

func hostPort(addr string) (host string, port int) {
	host, text, err := net.SplitHostPort(addr)
	if err != nil {
		return "", 0
	}
	port, _ = strconv.Atoi(text)
	return host, port
}
