package broker

import (
	"context"
	"crypto/hmac"
	"net"
	"slices"
	"strings"
	"time"

	"gregor/internal/auth/audit"
	"gregor/internal/auth/audit/change"
	"gregor/internal/auth/token"
	"gregor/internal/metadata"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// auditClient says who a caller is, and where.
func (n *node) auditClient(c caller) audit.Client {
	client := audit.Client{Principal: c.Client.Principal, Address: strings.TrimPrefix(c.Host, "/"), ClientID: c.ClientID}
	switch {
	case c.Conn == nil:
	case c.Forwarded: // an Envelope has no port, listener or token of its client
		client.ForwardedBy, client.ForwardedFrom = c.Conn.Principal(), strings.TrimPrefix(c.Conn.ClientHost(), "/")
	default:
		client.Listener, client.Token = c.Conn.Listener(), c.Conn.TokenID()
		if addr, ok := c.Conn.NetConn().RemoteAddr().(*net.TCPAddr); ok {
			client.Port = addr.Port
		}
		if t := n.image().DelegationToken(client.Token); t != nil {
			client.TokenRequester = t.Requester
		}
	}
	return client
}

// onLogin returns the function that records logins, or nil without an audit log.
func (n *node) onLogin() func(*server.Conn, server.LoginResult) {
	if n.audit == nil {
		return nil
	}
	return func(conn *server.Conn, login server.LoginResult) {
		c := n.callerAt(conn.Principal(), conn.ClientHost(), 0)
		c.Conn, c.ClientID = conn, login.ClientID
		e := audit.Event{Result: audit.Success, Client: n.auditClient(c), Mechanism: login.Mechanism, Again: login.Again}
		if login.Err != nil {
			e.Result, e.Claimed, e.Reason = audit.Failed, login.Claimed, login.Err.Error()
			if !login.Again {
				e.Principal = ""
			}
		}
		n.audit.Login(e)
	}
}

// auditChange has a request recorded when it ends, if its row in the table says that it changes something. It comes before the
// authorization, which takes out of the request what the client may not do.
func (n *node) auditChange(r *server.Request) {
	if n.changes[r.Key] != change.None && !n.isRoutine(r) {
		r.Observe = n.beginChange(n.caller(r), r.Body, false)
	}
}

// beginChange returns the function that records a request with its response, or nil if there is nothing to record. That function
// suits [server.Request.Observe]: the node that answers the client confirms a change only when its event is stored.
func (n *node) beginChange(c caller, req kmsg.Request, automatic bool) func(kmsg.Response) (wait func()) {
	if n.audit == nil {
		return nil
	}
	image, kind := n.image(), n.changes[req.Key()]
	tokenID := func(mac []byte) string { return n.tokenID(image, c.Client.Principal, mac) }
	record := kind.Begin(change.Context{Image: image, TokenID: tokenID}, req)
	if record == nil {
		return nil
	}
	e := audit.Event{Client: n.auditClient(c), Request: kmsg.NameForKey(req.Key()), Automatic: automatic}
	return func(resp kmsg.Response) func() {
		e.Resources, e.Omitted = record.End(resp)
		if receipt := n.audit.Change(e, kind.Frequent); receipt != nil {
			return receipt.Wait
		}
		return nil
	}
}

// tokenID returns the id of the token with an HMAC, among those that a principal may renew or expire, or "".
func (n *node) tokenID(image *metadata.Image, principal string, mac []byte) string {
	secret := n.config.Load().String(token.SecretKey)
	for t := range image.DelegationTokens() {
		mayChange := t.Owner == principal || t.Requester == principal || slices.Contains(t.Renewers, principal)
		if mayChange && hmac.Equal(token.HMAC(secret, t.TokenID), mac) {
			return t.TokenID
		}
	}
	return ""
}

// createAutomatically asks the controller for topics that are missing for a client, and records that.
func (b *Broker) createAutomatically(ctx context.Context, client caller, from Caller, req *kmsg.CreateTopicsRequest, done func(kmsg.Response)) {
	record := b.beginChange(client, req, true)
	b.controller.Do(ctx, from, req, func(resp kmsg.Response) {
		if record != nil {
			record(resp)
		}
		done(resp)
	})
}

// isRoutine reports whether a request is the ordinary work of a consumer or a broker, although administrators use its API too.
func (n *node) isRoutine(r *server.Request) bool {
	switch req := r.Body.(type) {
	case *kmsg.OffsetCommitRequest:
		return req.Generation >= 0 || r.Conn.State.(*connState).commits.isRoutine(req.Group, n.now())
	case *kmsg.WriteTxnMarkersRequest:
		// The client ids of coordinators, here and in Apache Kafka. They count only for a principal that may act as a broker.
		coordinator := strings.HasPrefix(r.ClientID, "broker-") && (strings.HasSuffix(r.ClientID, "-transactions") || strings.HasSuffix(r.ClientID, "-txn-marker-sender"))
		return coordinator && n.caller(r).SeesCluster(toAct)
	}
	return false
}

// commitSeries counts the commits that one connection makes for a group without being a member. An administrator's reset is such a
// commit, but so is each commit of a consumer that assigns partitions to itself. Only the consumer goes on for ever.
type commitSeries struct {
	group string
	count int
	last  time.Time
}

const (
	recordedCommits = 10
	commitPause     = 10 * time.Minute // ends a series
)

func (s *commitSeries) isRoutine(group string, now time.Time) bool {
	if s.group != group || now.Sub(s.last) > commitPause {
		s.group, s.count = group, 0
	}
	s.count, s.last = min(s.count+1, recordedCommits+1), now
	return s.count > recordedCommits
}

// mayWriteTo reports whether a client may write to a topic. Only brokers write to the audit log's topic, and they need no ACL for it.
// An ACL that allows writing to all topics does not let anybody forge events.
func (n *node) mayWriteTo(c caller, topic string) bool {
	if topic != "" && topic == n.audit.Topic() {
		return c.MayCluster(toAct)
	}
	return c.May(toWrite, topics, topic)
}

// IsOrdinaryTopic reports whether a topic can have a name, and producers can write to it.
func IsOrdinaryTopic(name string) bool {
	return validTopicName(name) && !ident.IsInternal(name) && name != ident.MetadataTopic
}
