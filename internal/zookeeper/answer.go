package zookeeper

import (
	"encoding/binary"
	"time"

	"gregor/internal/zookeeper/proto"
	"gregor/internal/zookeeper/tree"
)

// replyInfo describes an outgoing message: the request that it answers, and how to send it.
type replyInfo struct {
	op    string // the operation's name, for the output of the cons command
	cxid  int32
	watch bool // the message is a watch event, not a reply
	end   bool // close the connection after the answer
}

// outgoing is a reply or watch event that waits to be sent.
type outgoing struct {
	replyInfo
	c    *conn
	b    []byte
	zxid int64 // the transaction that must be on disk before the answer is sent
	size int   // size of the request
	at   time.Time
}

// notify sends a watch event to a connection, unless its client may not read the node.
func (l *loop) notify(w tree.Watcher, e tree.Event) {
	c := l.conns[w]
	if c == nil || c.detached || e.ACL != nil && !l.opts.Allowed(e.ACL, proto.PermRead, c.auth) {
		return
	}
	if e.Type != l.eventOf.Type || e.Path != l.eventOf.Path || e.Path == "" {
		b := make([]byte, 4, 64+len(e.Path)) // encoded once for all watchers of this event
		b = proto.ReplyHeader{Xid: proto.XidNotification, Zxid: -1}.Append(b)
		l.event = setLength(proto.WatcherEvent{Type: e.Type, State: proto.StateSyncConnected, Path: e.Path}.Append(b))
		l.eventOf = e
	}
	l.s.counters.watchBytes.Add(int64(len(l.event)))
	l.emit(outgoing{replyInfo: replyInfo{watch: true}, c: c, b: l.event})
	if c.heldBytes+c.backlog() > hardBacklogBytes {
		l.s.log.Warn("closing a connection because the client does not read its watch events",
			"client", c.String(), "session", hexOf(c.session))
		l.detach(c)
		c.close()
	}
}

// reply answers a request.
func (l *loop) reply(c *conn, r request, a replyInfo, code proto.Code, body proto.Reply) {
	l.replyAt(c, r, a, proto.ReplyHeader{Xid: a.cxid, Zxid: l.tree.Zxid(), Err: code}, body)
}

func (l *loop) replyAt(c *conn, r request, a replyInfo, h proto.ReplyHeader, body proto.Reply) {
	b := h.Append(append(l.scratch[:0], 0, 0, 0, 0))
	if h.Err == proto.OK && body != nil {
		b = body.Append(b)
	}
	l.scratch = b
	l.answer(c, r, a)
}

// answer sends the reply that is encoded in l.scratch.
func (l *loop) answer(c *conn, r request, a replyInfo) {
	l.emit(outgoing{replyInfo: a, c: c, b: setLength(l.scratch), size: len(r.frame), at: r.at})
	if a.end {
		l.detach(c) // later requests are ignored; the connection is closed after the answer is sent
	}
	if cap(l.scratch) > 1<<20 {
		l.scratch = nil
	}
}

func setLength(b []byte) []byte {
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	return b
}

// emit sends an answer if all applied transactions are on disk, and otherwise holds it back until
// they are.
func (l *loop) emit(a outgoing) {
	// Every answer waits for the newest applied transaction, even the reply to a read. The tree is
	// ahead of the disk: if client A creates a node and client B reads it before the sync, a crash
	// would take away a node that B has already acted on.
	a.zxid = l.tree.Zxid()
	// If the transaction is already on disk, send the answer now. It cannot overtake an answer that
	// waits in l.held: zxids only grow, and whenever this goroutine advances l.durable, it first
	// sends the waiting answers up to that zxid.
	//
	// Comparing with l.s.durable would lose this guarantee, because another goroutine advances it.
	if a.zxid <= l.durable {
		l.sendAnswer(a, time.Now())
		return
	}
	if !a.watch {
		a.b = append(make([]byte, 0, len(a.b)), a.b...) // l.scratch is reused for the next reply
	}
	a.c.heldBytes += len(a.b)
	l.held = append(l.held, a)
}

// release sends the answers whose transactions are now on disk.
func (l *loop) release() {
	l.durable = l.s.durable.Load()
	now := time.Now()
	n := 0
	for ; n < len(l.held) && l.held[n].zxid <= l.durable; n++ {
		a := &l.held[n]
		a.c.heldBytes -= len(a.b)
		l.sendAnswer(*a, now)
		if len(a.c.deferred) > 0 {
			l.resumes = append(l.resumes, a.c)
		}
		*a = outgoing{}
	}
	l.held = l.held[n:]
	if len(l.held) == 0 && cap(l.held) > 1<<16 {
		l.held = nil
	}
	for _, c := range l.resumes {
		l.resume(c)
	}
	clear(l.resumes)
	l.resumes = l.resumes[:0]
}

// sendAnswer passes an answer to its connection.
func (l *loop) sendAnswer(a outgoing, now time.Time) {
	a.c.send(a.b)
	a.c.stats.sent++
	l.s.counters.sent.Add(1)
	l.s.counters.responseBytes.Add(int64(len(a.b)))
	l.sizes.add(int64(len(a.b) - 4))
	if a.watch {
		return
	}
	l.s.limiter.leave(a.c.limit, a.size)
	ms := now.Sub(a.at).Milliseconds()
	l.latency.add(ms)
	a.c.stats.answered(a.op, a.cxid, a.zxid, now.UnixMilli(), ms)
	if a.end {
		a.c.finish()
	}
}
