package zookeeper

import (
	"time"

	"gregor/internal/zookeeper/proto"
	"gregor/internal/zookeeper/tree"
)

// connect answers the first frame of a connection, which creates a session or continues an existing
// one.
func (l *loop) connect(c *conn, r request) {
	req, err := proto.DecodeConnectRequest(r.frame)
	if err != nil {
		l.refuse(c, r.frame, err)
		l.drop(c, r)
		return
	}
	l.s.counters.connects.Add(1)
	if last := l.tree.Zxid(); req.LastZxidSeen > last {
		// The client has seen transactions that this server lacks, for example after a restore from
		// a backup. Serving it would make its view of the data go back in time.
		l.s.log.Info(
			"refusing a session: the client has already seen a later transaction, so it must use another server; if there is none, this data directory is outdated",
			"client", c.String(), "seen", hexOf(req.LastZxidSeen), "last", hexOf(last))
		l.drop(c, r)
		return
	}
	if c.subject != "" {
		c.auth = l.opts.Certificate(c.auth, c.subject)
	}
	c.old = !req.HasReadOnly
	lo, hi := l.s.config.MinSessionTimeout.Milliseconds(), l.s.config.MaxSessionTimeout.Milliseconds()
	c.timeoutMs = int32(min(max(int64(req.TimeoutMs), lo), hi))
	if req.SessionID == 0 {
		l.openSession(c)
	} else if !l.reopenSession(c, req) {
		l.s.log.Debug("unknown session or wrong password", "session", hexOf(req.SessionID), "client", c.String())
		l.answerConnect(c, r, proto.ConnectResponse{Password: make([]byte, passwordBytes)}, true)
		return
	}
	l.answerConnect(c, r, proto.ConnectResponse{TimeoutMs: c.timeoutMs, SessionID: c.session, Password: password(c.session)}, false)
}

func (l *loop) answerConnect(c *conn, r request, resp proto.ConnectResponse, end bool) {
	resp.HasReadOnly = !c.old
	b := append(l.scratch[:0], 0, 0, 0, 0)
	l.scratch = resp.Append(b)
	l.answer(c, r, replyInfo{op: "SESS", end: end})
}

// openSession creates a new session for a connection. As in ZooKeeper, the session id is derived
// from the server's id and start time, so that it differs from the ids of earlier runs.
func (l *loop) openSession(c *conn) {
	for {
		l.nextSession++
		if _, taken := l.tree.Session(l.nextSession); !taken {
			break
		}
	}
	c.session = l.nextSession
	l.commit(l.tree.Decide(&proto.CreateSessionRequest{TimeoutMs: c.timeoutMs}, tree.Origin{Session: c.session, TimeMs: l.wallMs()}))
	l.sessions[c.session] = c
	l.touch(c)
}

// reopenSession moves a session to a new connection and closes its old one.
func (l *loop) reopenSession(c *conn, req proto.ConnectRequest) bool {
	if _, open := l.tree.Session(req.SessionID); !open || !checkPassword(req.SessionID, req.Password) {
		return false
	}
	if old := l.sessions[req.SessionID]; old != nil {
		l.detach(old)
		old.close()
	}
	l.s.counters.revalidated.Add(1)
	c.session = req.SessionID
	l.sessions[c.session] = c
	l.touch(c)
	return true
}

// firstSession returns the first session id for a server that starts at now. It matches ZooKeeper's
// SessionTrackerImpl.initializeNextSessionId with server id 1.
func firstSession(now time.Time) int64 {
	return int64(uint64(now.UnixMilli())<<24>>8) | 1<<56
}

// expireSessions closes expired sessions and their connections.
func (l *loop) expireSessions() {
	for _, id := range l.expiry.due(l.nowMs()) {
		timeoutMs, open := l.tree.Session(id)
		if !open {
			continue
		}
		l.s.log.Info("session expired", "session", hexOf(id), "timeout_ms", timeoutMs)
		l.s.counters.expired.Add(1)
		l.closeSession(id, 0)
	}
}

// closeSession ends a session on the server's initiative, for example because it has expired.
func (l *loop) closeSession(id int64, cxid int32) tree.Result {
	res := l.commit(l.tree.Decide(&proto.CloseSessionRequest{}, tree.Origin{Session: id, Cxid: cxid, TimeMs: l.wallMs()}))
	l.expiry.forget(id)
	if c := l.sessions[id]; c != nil {
		l.detach(c)
		c.close()
	}
	return res
}

// touch restarts the timeout of the connection's session.
func (l *loop) touch(c *conn) { l.expiry.touch(c.session, l.nowMs(), int64(c.timeoutMs)) }

// detach separates a connection from its session and its watches, and ignores its remaining
// requests. The connection stays in l.conns until it is closed.
func (l *loop) detach(c *conn) {
	if c.detached {
		return
	}
	c.detached = true
	l.watches.Remove(tree.Watcher(c.number))
	if l.sessions[c.session] == c {
		delete(l.sessions, c.session)
	}
	for _, r := range c.deferred {
		l.s.limiter.leave(c.limit, len(r.frame))
	}
	c.deferred = nil
}

// drop closes a connection without an answer.
func (l *loop) drop(c *conn, r request) {
	l.s.limiter.leave(c.limit, len(r.frame))
	l.detach(c)
	c.close()
}
