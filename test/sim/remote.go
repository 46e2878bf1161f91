package sim

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// socketTimeout is how long a follower waits for a leader's response.
const socketTimeout = 3 * time.Second

// replication drives the fetchers of a process, as their goroutines do.
type replication struct {
	p       *process
	remotes map[int32]*remote
	not     map[int32]time.Duration // by broker: the earliest time to reconnect
}

// drive sends what the fetchers want to send.
func (r *replication) drive() {
	if !r.p.reg.following {
		return
	}
	for _, broker := range r.p.repl.Remotes() {
		c := r.remotes[broker]
		for range 100 {
			if c == nil && r.p.n.c.w.now < r.not[broker] {
				break
			}
			req := r.p.repl.NextFetch(broker)
			if req == nil {
				break
			}
			if c == nil {
				c = r.connect(broker)
			}
			c.send(req)
		}
	}
}

func (r *replication) connect(broker int32) *remote {
	to := r.p.n.c.nodes[broker-1]
	c := &remote{r: r, from: r.p, node: to, to: to.proc}
	r.remotes[broker] = c
	return c
}

// broken ends a connection.
func (r *replication) broken(c *remote, err error) {
	broker := c.node.id
	if r.remotes[broker] != c {
		return
	}
	r.p.n.c.w.tracef("node %d: connection to %d: %v", r.p.n.id, broker, err)
	if c.withRecords > 1 {
		r.p.n.c.interruptions.LostConnections++
	}
	delete(r.remotes, broker)
	r.not[broker] = r.p.n.c.w.now + r.p.n.c.w.between(10*time.Millisecond, 500*time.Millisecond)
	r.p.repl.FetchBroken(broker)
	c.close()
}

// close tells the leader that the connection has ended, unless the network loses that.
func (c *remote) close() {
	if c.to == nil || c.node.proc != c.to {
		return
	}
	c.from.n.c.net.send(c.from.n.id, c.node.id, "connection closed", func() {
		for _, s := range c.slots {
			if s.fetch != nil {
				s.fetch.connectionClosed()
			}
		}
	})
}

// remote is a simulated connection from a follower to a leader. It delivers messages in order until
// it breaks. Messages sent before it broke may still arrive, even after messages on the next
// connection.
type remote struct {
	r     *replication
	from  *process
	node  *node
	to    *process  // the leader's process; nil if the leader was down
	there direction // the way of the requests
	back  direction // the way of the responses
	slots []*slot   // requests that were not answered, in their order

	unanswered int // the requests for which the follower has no response
	responses  int // the responses that the follower has got
	// withRecords counts the responses with records that are on their way.
	withRecords int
	// onOtherRequest is the leader's callback for a request that is no Fetch, or nil.
	onOtherRequest func()
}

// direction is one way of a connection.
type direction struct {
	lastSent time.Duration
	arrival  time.Duration // when the last message arrives
	isDead   bool          // a message was lost, so no later one arrives
}

// carry returns how long a message takes, or false if it is lost. Messages that are sent at the
// same moment travel together.
func (d *direction) carry(net *network, from, to int32) (takes time.Duration, arrives bool) {
	now := net.w.now
	if now != d.lastSent {
		d.lastSent = now
		d.isDead = d.isDead || !net.passes(from, to)
		d.arrival = max(d.arrival, now+net.distance+net.takes(), net.heldUntil[[2]int32{from, to}])
	}
	return d.arrival - now, !d.isDead
}

// slot reserves a response's position in the order of a connection.
type slot struct {
	resp  kmsg.Response
	send  func(kmsg.Response)
	fetch *fetchRequest // nil for other requests
}

// answer stores the response to one request. It then sends the responses that are ready, in request
// order.
func (c *remote) answer(s *slot, resp kmsg.Response) {
	s.resp = resp
	for len(c.slots) > 0 && c.slots[0].resp != nil {
		first := c.slots[0]
		c.slots = c.slots[1:]
		first.send(first.resp)
	}
}

// failLater breaks the connection after d, in the process that opened the connection.
func (c *remote) failLater(d time.Duration, err error) {
	c.from.after(d, "connection breaks", func() { c.r.broken(c, err) })
}

func (c *remote) send(req kmsg.Request) {
	w, net := c.from.n.c.w, c.from.n.c.net
	switch req := req.(type) {
	case *kmsg.FetchRequest:
		req.SetVersion(17)
	case *kmsg.ListOffsetsRequest:
		req.SetVersion(7)
	}
	fresh := transcode(req)
	c.unanswered++
	if c.unanswered == 1 {
		c.awaitResponse()
	}
	if c.to == nil {
		c.failLater(w.between(0, 5*time.Millisecond), errRefused)
		return
	}
	takes, arrives := c.there.carry(net, c.from.n.id, c.node.id)
	if !arrives {
		c.failLater(w.between(0, socketTimeout), errTimeout)
		return
	}
	w.after(takes, func() {
		if c.node.proc != c.to {
			c.failLater(w.between(0, 5*time.Millisecond), errReset)
			return
		}
		c.to.exec("serve fetch", func() {
			at := &slot{send: func(resp kmsg.Response) { c.sendBack(resp, fresh) }}
			c.slots = append(c.slots, at)
			at.fetch = c.to.server.serve(c, fresh, func(resp kmsg.Response) { c.answer(at, resp) })
		})
	})
}

// awaitResponse breaks the connection unless the next response comes in time.
func (c *remote) awaitResponse() {
	before := c.responses
	c.from.after(socketTimeout, "socket timeout", func() {
		if c.responses == before {
			c.r.broken(c, errTimeout)
		}
	})
}

// sendBack delivers a response to the follower.
func (c *remote) sendBack(resp kmsg.Response, req kmsg.Request) {
	w, net := c.from.n.c.w, c.from.n.c.net
	b := resp.AppendTo(nil)
	arrived := c.watchWindow(resp)
	takes, arrives := c.back.carry(net, c.node.id, c.from.n.id)
	if !arrives {
		c.failLater(w.between(0, socketTimeout), errTimeout)
		return
	}
	w.after(takes, func() {
		c.from.exec("fetch response", func() {
			if c.r.remotes[c.node.id] != c {
				return
			}
			arrived()
			c.responses++
			c.unanswered--
			if c.unanswered > 0 {
				c.awaitResponse()
			}
			resp := req.ResponseKind()
			if err := resp.ReadFrom(b); err != nil {
				panic(err)
			}
			if err := c.from.repl.TakeFetched(c.node.id, resp); err != nil {
				c.r.broken(c, err)
			}
			// Overwrite the buffer, as its reuse would, to expose code that still refers to it.
			for i := range b {
				b[i] = 0xdd
			}
		})
	})
}

var errReset = errors.New("connection reset")
