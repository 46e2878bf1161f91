package zookeeper

import (
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/auth/sasl"
	"gregor/internal/zookeeper/proto"
	"gregor/internal/zookeeper/secure"
)

// users contains the accounts that may log in with SASL (DIGEST-MD5).
type users struct{ passwords map[string]string }

// readUsers reads the SASL users and passwords from the JAAS file. It returns nil if SASL is not
// configured.
func readUsers(s Secure) (*users, error) {
	if len(s.Users) > 0 {
		return &users{s.Users}, nil
	}
	props := map[string]string{}
	maps.Copy(props, s.Java)
	if s.LoginConfig != "" {
		props[sasl.LoginConfigKey] = s.LoginConfig
	}
	passwords, err := secure.Users(props, s.section())
	// A missing JAAS section for the server is no error unless the settings ask for SASL. The JAAS
	// file may be meant only for brokers or clients.
	if secure.IsAbsent(err) && !s.SASLACL && (s.Section == "" || s.LoginConfig == "") {
		return nil, nil
	}
	if secure.IsAbsent(err) {
		return nil, fmt.Errorf("%w, which must have the users and passwords of SASL", err)
	}
	if err != nil {
		return nil, err
	}
	if s.SuperPassword != "" {
		passwords["super"] = s.SuperPassword
	}
	return &users{passwords}, nil
}

func (u *users) begin() sasl.Server {
	return sasl.NewDigestServer(rand.Text(), func(user string) (string, bool) {
		password, ok := u.passwords[user]
		return password, ok
	})
}

// replyToken sends the reply to a SASL message. Unlike other replies it has a body even after an
// error, because the Java client always reads a body.
func (l *loop) replyToken(c *conn, r request, a replyInfo, code proto.Code, token []byte) {
	b := proto.ReplyHeader{Xid: a.cxid, Err: code}.Append(append(l.scratch[:0], 0, 0, 0, 0))
	l.scratch = proto.AppendBuffer(b, token)
	l.answer(c, r, a)
}

// logIn handles one message of a SASL exchange.
func (l *loop) logIn(c *conn, r request, a replyInfo, message []byte) {
	if l.s.users == nil { // SASL is not configured: the client continues unauthenticated
		l.replyToken(c, r, a, proto.OK, nil)
		return
	}
	if c.login == nil {
		c.login = l.s.users.begin()
	}
	answer, user, err := c.login.Next(message)
	if err != nil {
		l.loginFailed(c, r, a, err)
		return
	}
	if user != "" {
		c.auth = l.opts.Login(c.auth, user)
	}
	l.replyToken(c, r, a, proto.OK, answer)
}

func (l *loop) loginFailed(c *conn, r request, a replyInfo, err error) {
	l.s.counters.authFailed.Add(1)
	if l.s.refused.shouldLog(c.remote.Addr(), "login", time.Now()) {
		l.s.log.Warn("a client cannot log in", "client", c.String(), "user", c.login.Claimed(), "error", err.Error())
	}
	if l.s.config.Secure.KeepFailed && !l.requires("sasl") {
		l.replyToken(c, r, a, proto.OK, nil)
		return
	}
	code := proto.AuthFailed
	if l.requires("sasl") {
		code = proto.SessionClosedNeedsSASL
	}
	a.end = true
	l.replyToken(c, r, a, code, nil)
}

func (l *loop) requires(scheme string) bool {
	return slices.Contains(l.s.config.Secure.RequiredSchemes, scheme)
}

// authenticated reports whether a client has authenticated with one of the required schemes, or no
// scheme is required.
func (l *loop) authenticated(c *conn) bool {
	if len(l.s.config.Secure.RequiredSchemes) == 0 {
		return true
	}
	for _, id := range c.auth {
		if l.requires(id.Scheme) {
			return true
		}
	}
	return false
}

// refuseAnonymous rejects a request and closes the connection, because the client has not
// authenticated.
func (l *loop) refuseAnonymous(c *conn, r request, h proto.RequestHeader) {
	if l.s.refused.shouldLog(c.remote.Addr(), "anonymous", time.Now()) {
		l.s.log.Warn("closing a connection: the client has not authenticated",
			"client", c.String(), "required", l.s.config.Secure.RequiredSchemes)
	}
	l.replyAt(c, r, replyInfo{op: opName(h.Op), cxid: h.Xid, end: true},
		proto.ReplyHeader{Xid: h.Xid, Err: proto.SessionClosedNeedsSASL}, nil)
}
