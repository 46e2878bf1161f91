package sim

import (
	"errors"
	"time"
)

// network simulates messages between nodes. A message is a closure that runs at the receiver.
// Messages in flight are lost if the receiver's process exits.
type network struct {
	w      *World
	nodes  map[int32]*node
	cut    map[[2]int32]bool // the broken links, as {from, to}
	loss   float64           // the fraction of messages that are lost
	delay  time.Duration     // most messages take up to this long
	slow   float64           // the fraction of messages that take up to slowBy
	slowBy time.Duration
	late   float64 // the fraction of messages that arrive after their timeout
	// distance is added to each message between a follower and its leader.
	distance time.Duration
	// heldUntil has the time before which no message of a fetcher's connection arrives, by {from,
	// to}.
	heldUntil map[[2]int32]time.Duration
}

var (
	errTimeout = errors.New("no answer in time")
	errRefused = errors.New("connection refused")
)

// passes reports whether a message gets through.
func (n *network) passes(from, to int32) bool {
	return from == to || !n.cut[[2]int32{from, to}] && !n.w.chance(n.loss)
}

// takes returns a random delay for a message.
func (n *network) takes() time.Duration {
	if n.w.chance(n.late) {
		return n.w.between(requestTimeout/2, 3*requestTimeout)
	}
	if n.w.chance(n.slow) {
		return n.w.between(n.delay, n.slowBy)
	}
	return n.w.between(100*time.Microsecond, n.delay)
}

// send runs do at the receiver after a delay, unless the message is lost. Client ids are distinct
// from node ids.
func (n *network) send(from, to int32, what string, do func()) {
	w := n.w
	if !n.passes(from, to) {
		w.note(from, "lost "+what, int64(to))
		return
	}
	d := n.takes()
	target := n.nodes[to]
	var p *process
	if target != nil {
		p = target.proc
	}
	w.after(d, func() {
		if n.cut[[2]int32{from, to}] {
			return
		}
		if target == nil {
			do()
			return
		}
		if p != nil {
			p.exec(what, do)
		}
	})
}

// call simulates a request, for which serve runs at the receiver. The caller gets exactly one
// result: the reply, or an error if the request times out or the receiver is down.
func call[R any](
	n *network, from, to int32, what string, timeout time.Duration, serve func(p *process, reply func(R)), done func(R, error),
) {
	var none R
	var back *process
	if f := n.nodes[from]; f != nil {
		back = f.proc
	}
	answered := false
	answer := func(r R, err error) {
		if answered {
			return
		}
		answered = true
		if back == nil {
			done(r, err)
			return
		}
		back.exec("answer "+what, func() { done(r, err) })
	}
	n.w.after(timeout, func() { answer(none, errTimeout) })
	target := n.nodes[to]
	if target.proc == nil {
		n.w.after(n.w.between(100*time.Microsecond, n.delay), func() { answer(none, errRefused) })
		return
	}
	p := target.proc
	n.send(from, to, what, func() {
		serve(p, func(r R) {
			n.sendBack(to, from, what, func() { answer(r, nil) })
		})
	})
}

// sendBack is like send, but carries a response. The callback itself must deliver it to the right
// process.
func (n *network) sendBack(from, to int32, what string, do func()) {
	if !n.passes(from, to) {
		n.w.note(from, "lost answer "+what, int64(to))
		return
	}
	n.w.after(n.takes(), func() {
		if !n.cut[[2]int32{from, to}] {
			do()
		}
	})
}
