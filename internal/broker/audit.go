package broker

import (
	"context"
	"crypto/hmac"
	"net"
	"strings"
	"time"

	"gregor/internal/auth/audit"
	"gregor/internal/auth/audit/change"
	"gregor/internal/auth/token"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// auditClient returns the identity and address of a caller for an audit event.
func (n *node) auditClient(c caller) audit.Client {
	client := audit.Client{Principal: c.Client.Principal, Address: strings.TrimPrefix(c.Host, "/"), ClientID: c.ClientID}
	switch {
	case c.Conn == nil:
	case c.Forwarded: // an Envelope does not carry the client's port, listener or token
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

// auditChange arranges for a request to be written to the audit log when it ends, if its API
// changes something. It must run before authorization, which removes the denied parts from the
// request: the audit event has to show these attempts too.
func (n *node) auditChange(r *server.Request) {
	if n.changes[r.Key] != change.None && !n.isRoutine(r) {
		r.Observe = n.beginChange(n.caller(r), r.Body, false)
	}
}

// beginChange starts to audit a request. It returns a callback that takes the response and writes
// the audit event, or nil if there is nothing to record.
//
// The callback may return a function that waits until the event is stored. The server calls it
// before replying (see [server.Request.Observe]), so the client learns of a change only after it is
// in the audit log.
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

// tokenID returns the id of the delegation token with the given HMAC. It searches only the tokens
// that the principal may renew or expire, and returns "" if none matches.
func (n *node) tokenID(image *metadata.Image, principal string, mac []byte) string {
	secret := n.config.Load().String(token.SecretKey)
	for t := range image.DelegationTokens() {
		if belongsTo(t, principal) && hmac.Equal(token.HMAC(secret, t.TokenID), mac) {
			return t.TokenID
		}
	}
	return ""
}

// createAutomatically sends a CreateTopics request to the controller, and records it in the audit
// log as an automatic creation on behalf of client.
func (b *Broker) createAutomatically(
	ctx context.Context, client caller, from Caller, req *kmsg.CreateTopicsRequest, done func(kmsg.Response),
) {
	record := b.beginChange(client, req, true)
	b.controller.Do(ctx, from, req, func(resp kmsg.Response) {
		if record != nil {
			record(resp)
		}
		done(resp)
	})
}

// isRoutine reports whether an OffsetCommit or WriteTxnMarkers request is the ordinary work of a
// consumer or a broker. Only administrative uses of these APIs are audited.
func (n *node) isRoutine(r *server.Request) bool {
	switch req := r.Body.(type) {
	case *kmsg.OffsetCommitRequest:
		// A mirror repeats its commits every few seconds. Any client can claim to be one, so the
		// principal must also have the permission of brokers.
		if metadata.MirrorIn(&req.UnknownTags) != "" {
			return n.caller(r).SeesCluster(toAct)
		}
		return req.Generation >= 0 || r.Conn.State.(*connState).commits.isRoutine(req.Group, n.now())
	case *kmsg.WriteTxnMarkersRequest:
		// Markers from a transaction coordinator are not audited. The coordinators of gregor and
		// Apache Kafka are recognized by their client ids. Any client can fake a client id, so the
		// principal must also have the ClusterAction permission.
		coordinator := strings.HasPrefix(r.ClientID, peer.BrokerClientPrefix) &&
			(strings.HasSuffix(r.ClientID, "-transactions") || strings.HasSuffix(r.ClientID, "-txn-marker-sender"))
		return coordinator && n.caller(r).SeesCluster(toAct)
	}
	return false
}

// commitSeries counts the consecutive offset commits that a connection makes for a group without
// being a member. They may come from an administrator who resets offsets, or from a consumer that
// assigns its own partitions. A consumer commits endlessly, so only the first few commits of a
// series are audited; see recordedCommits.
type commitSeries struct {
	group string
	count int
	last  time.Time
}

const (
	recordedCommits = 10
	// commitPause is how long a connection must go without offset commits before its commit counter
	// is reset. Its next commits, up to recordedCommits, are then audited again.
	commitPause = 10 * time.Minute
)

func (s *commitSeries) isRoutine(group string, now time.Time) bool {
	if s.group != group || now.Sub(s.last) > commitPause {
		s.group, s.count = group, 0
	}
	s.count, s.last = min(s.count+1, recordedCommits+1), now
	return s.count > recordedCommits
}

// mayWriteTo reports whether a client may write to a topic. The audit log's topic requires
// ClusterAction instead of Write. So brokers need no extra ACL for it, and an ACL that allows
// writing to all topics does not let a client forge audit events.
func (n *node) mayWriteTo(c caller, topic string) bool {
	if topic != "" && topic == n.audit.Topic() {
		return c.MayCluster(toAct)
	}
	return c.May(toWrite, topics, topic)
}

// IsOrdinaryTopic reports whether name is a valid topic name that is not reserved for a coordinator
// or the metadata log.
func IsOrdinaryTopic(name string) bool {
	return metadata.ValidateTopicName(name) == nil && !ident.IsInternal(name) && name != ident.MetadataTopic
}
