package zookeeper

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"gregor/internal/zookeeper/proto"
	"gregor/internal/zookeeper/storage"
	"gregor/internal/zookeeper/tree"
)

// event is a message from another goroutine to the event loop.
type event struct {
	kind    eventKind
	c       *conn
	frame   []byte
	at      time.Time
	metrics chan<- string // receives the result of evMetrics
}

type eventKind uint8

const (
	evOpened   eventKind = iota // new connection
	evConnect                   // first frame of a connection
	evRequest                   // any frame after the handshake
	evWord                      // a four-letter monitoring command, such as ruok
	evMetrics                   // a call of Server.Metrics
	evDrained                   // the client has read its answers
	evClosed                    // the connection was closed
	evSnapshot                  // a snapshot was written, or has failed
)

// loop contains the server state that only the event loop's goroutine uses. That goroutine never
// waits for a client or the disk.
type loop struct {
	s        *Server
	opts     tree.Options
	tree     *tree.Tree
	watches  *tree.Watches
	store    *storage.Store
	conns    map[tree.Watcher]*conn
	sessions map[int64]*conn // sessions with a connection
	expiry   *expiry
	start    time.Time

	nextSession int64
	// durable is the zxid of the last transaction on disk.
	durable int64
	// held lists the responses that wait for a sync of the transaction log, in order.
	held    []outgoing
	scratch []byte // buffer for encoding a reply, including its length prefix
	entry   []byte // buffer for encoding a transaction
	// event caches the encoding of the watch event in eventOf, so that it is encoded only once for
	// all watchers.
	event   []byte
	eventOf tree.Event
	resumes []*conn
	latency latency
	sizes   sizes

	snapshot           *snapshotter
	chunk              []byte
	sinceSnapshot      int
	bytesSinceSnapshot int64
	nodesToDelete      []string // empty containers and expired nodes that expireNodes has yet to delete
}

func hexOf(n int64) string { return fmt.Sprintf("0x%x", uint64(n)) }

// nowMs returns the time of a monotonic clock.
func (l *loop) nowMs() int64 { return time.Since(l.start).Milliseconds() }

func (l *loop) wallMs() int64 { return time.Now().UnixMilli() }

// run handles events until quit is closed.
func (l *loop) run() {
	tick := time.NewTimer(0)
	defer tick.Stop()
	nodes := time.NewTicker(l.s.config.ContainerInterval)
	defer nodes.Stop()
	for {
		var more <-chan time.Time
		if len(l.nodesToDelete) > 0 {
			more = time.After(0)
		}
		select {
		case e := <-l.s.inbox:
			l.handle(e)
			l.handleWaiting()
		case <-l.s.synced:
			l.release()
		case <-tick.C:
			l.expireSessions()
			tick.Reset(time.Duration(l.expiry.next-l.nowMs()) * time.Millisecond)
		case <-nodes.C:
			l.nodesToDelete = l.tree.Expired(l.wallMs(), l.s.config.ContainerUnused.Milliseconds())
		case <-more:
			l.expireNodes()
		case <-l.wanted():
			l.encodeSnapshotChunk()
		case <-l.s.quit:
			return
		}
	}
}

// handleWaiting handles the events that are already queued. That is cheaper than returning to the
// large select in loop.run for each event. It stops after 64 events so that timers and syncs are
// not starved.
func (l *loop) handleWaiting() {
	for range 64 {
		select {
		case e := <-l.s.inbox:
			l.handle(e)
		default:
			return
		}
	}
}

func (l *loop) handle(e event) {
	c, r := e.c, request{e.frame, e.at}
	switch e.kind {
	case evOpened:
		l.conns[tree.Watcher(c.number)] = c
		return
	case evClosed:
		l.detach(c)
		delete(l.conns, tree.Watcher(c.number))
		return
	case evSnapshot:
		l.snapshot = nil
		return
	case evDrained:
		l.resume(c)
		return
	case evMetrics:
		var b strings.Builder
		l.wordMntr(nil, &b)
		e.metrics <- b.String()
		return
	case evWord:
		c.send([]byte(l.word(c, string(e.frame))))
		// Remove the connection now. The client may next send the four-letter command "cons", which
		// lists the open connections and should not show this one.
		delete(l.conns, tree.Watcher(c.number))
		c.finish()
		return
	}
	switch {
	case c.detached:
		l.s.limiter.leave(c.limit, len(r.frame))
	case e.kind == evConnect:
		l.connect(c, r)
	default:
		l.touch(c)
		if len(c.deferred) > 0 || l.full(c) {
			c.deferred = append(c.deferred, r)
			if len(c.deferred) == 1 {
				l.resume(c)
			}
			return
		}
		l.request(c, r)
	}
}

// full reports whether so many responses are queued for c that its next requests must wait.
func (l *loop) full(c *conn) bool { return c.heldBytes+c.backlog() > softBacklogBytes }

// resume handles the requests that were deferred because too many responses were queued for c. It
// stops if the queue fills up again.
func (l *loop) resume(c *conn) {
	for len(c.deferred) > 0 && !c.detached {
		if l.full(c) {
			if c.heldBytes > softBacklogBytes/2 || c.stall() {
				// The event loop calls this method again after the next disk sync (loop.release),
				// or when the client has read its responses (evDrained).
				return
			}
			continue
		}
		r := c.deferred[0]
		c.deferred = c.deferred[1:]
		l.request(c, r)
	}
}

// request decodes and executes one request of an established session, and queues its reply.
func (l *loop) request(c *conn, r request) {
	d := proto.NewDecoder(r.frame)
	h := d.RequestHeader()
	if d.Err() != nil {
		l.s.log.Warn("closing a connection: request without a header", "client", c.String())
		l.drop(c, r)
		return
	}
	// If authentication is required, an unauthenticated client may send only auth and SASL
	// requests. Identities belong to the connection and not to the session, so resuming a session
	// does not bypass this check.
	if h.Op != proto.OpAuth && h.Op != proto.OpSASL && !l.authenticated(c) {
		l.refuseAnonymous(c, r, h)
		return
	}
	req, err := proto.DecodeRequest(h.Op, d.Rest())
	o := tree.Origin{Session: c.session, Cxid: h.Xid, TimeMs: l.wallMs(), Auth: c.auth}
	a := replyInfo{op: opName(h.Op), cxid: h.Xid}
	switch {
	case errors.Is(err, proto.Unimplemented):
		l.s.log.Warn("closing a connection: unknown operation", "client", c.String(), "type", int32(h.Op))
		a.end = true
		l.replyAt(c, r, a, proto.ReplyHeader{Xid: a.cxid, Zxid: -1, Err: proto.Unimplemented}, nil)
	case err != nil:
		l.s.log.Debug("cannot decode a request", "client", c.String(), "error", err.Error())
		if h.Op.Writes() && h.Op != proto.OpReconfig { // ZooKeeper also uses up a zxid for a malformed write
			l.commit(l.tree.Refuse(proto.MarshallingError, o))
		}
		l.reply(c, r, a, proto.MarshallingError, nil)
	case h.Op == proto.OpCloseSession:
		l.expiry.forget(c.session)
		res := l.commit(l.tree.Decide(req, o))
		a.end = true
		l.reply(c, r, a, res.Err, nil)
	case h.Op.Writes():
		res := l.commit(l.tree.Decide(req, o))
		reply, code := res.Reply(h.Op)
		l.reply(c, r, a, code, reply)
	case h.Op == proto.OpAuth:
		l.authenticate(c, r, a, req.(*proto.AuthRequest))
	case h.Op == proto.OpSASL:
		l.logIn(c, r, a, req.(*proto.SASLRequest).Token)
	default:
		reply, missed, code := l.tree.Read(l.watches, req, tree.Reader{Session: c.session, Watcher: tree.Watcher(c.number), Auth: c.auth})
		for _, e := range missed {
			l.notify(tree.Watcher(c.number), e)
		}
		l.reply(c, r, a, code, reply)
	}
}

func (l *loop) authenticate(c *conn, r request, a replyInfo, req *proto.AuthRequest) {
	ids, code := l.opts.Authenticate(c.auth, req)
	c.auth = ids
	if code != proto.OK {
		l.s.log.Warn("authentication failed", "client", c.String(), "scheme", req.Scheme)
		l.s.counters.authFailed.Add(1)
		a.end = true
	}
	l.replyAt(c, r, a, proto.ReplyHeader{Xid: a.cxid, Err: code}, nil)
}

// commit applies a transaction, queues it for the transaction log and fires its watches. It does
// not wait for the disk. Instead, loop.emit holds back all responses until the transaction is
// synced.
func (l *loop) commit(h proto.TxnHeader, txn proto.Txn) tree.Result {
	res := l.tree.Apply(h, txn)
	l.entry = proto.AppendTxn(l.entry[:0], h, txn, l.tree.Digest())
	if err := l.store.Append(h.Zxid, l.entry); err != nil {
		// The tree now contains a transaction that will never be durable. No session can observe
		// it: l.durable stays below its zxid, so every later answer is held until the server has
		// stopped.
		l.s.fail(err)
	}
	l.watches.Fire(res.Events, l.notify)
	l.eventOf = tree.Event{}
	l.sinceSnapshot++
	l.bytesSinceSnapshot += int64(len(l.entry))
	if l.sinceSnapshot >= l.s.config.SnapCount || l.bytesSinceSnapshot >= l.s.config.SnapBytes {
		l.startSnapshot()
	}
	if cap(l.entry) > 1<<20 {
		l.entry = nil
	}
	return res
}

// expireNodes deletes some of the empty containers and expired nodes.
func (l *loop) expireNodes() {
	for range min(len(l.nodesToDelete), 100) {
		l.commit(l.tree.Decide(&proto.DeleteContainerRequest{Path: l.nodesToDelete[0]}, tree.Origin{TimeMs: l.wallMs()}))
		l.nodesToDelete = l.nodesToDelete[1:]
	}
}
