package broker

import (
	"log/slog"
	"strings"

	"gregor/internal/auth/acl"
	"gregor/internal/auth/audit"
	"gregor/internal/auth/audit/change"
	"gregor/internal/base/logging"
	"gregor/internal/broker/authorize"
	"gregor/internal/broker/sequencer"
	"gregor/internal/metadata"
	"gregor/internal/network/refusal"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Short names of ACL operations and resource types, which keep the API tables readable.
const (
	toRead            = kmsg.ACLOperationRead
	toWrite           = kmsg.ACLOperationWrite
	toCreate          = kmsg.ACLOperationCreate
	toDelete          = kmsg.ACLOperationDelete
	toAlter           = kmsg.ACLOperationAlter
	toDescribe        = kmsg.ACLOperationDescribe
	toAct             = kmsg.ACLOperationClusterAction
	toDescribeConfigs = kmsg.ACLOperationDescribeConfigs
	toAlterConfigs    = kmsg.ACLOperationAlterConfigs
	toCreateTokens    = kmsg.ACLOperationCreateTokens
	toDescribeTokens  = kmsg.ACLOperationDescribeTokens

	topics         = kmsg.ACLResourceTypeTopic
	groups         = kmsg.ACLResourceTypeGroup
	transactionals = kmsg.ACLResourceTypeTransactionalId
	users          = kmsg.ACLResourceTypeUser
)

// topicDenied is the error code for a topic that the client may not use.
var topicDenied = kerr.TopicAuthorizationFailed.Code

// api is a row of an API table. It combines the handler and its versions, the authorization rule,
// and the kind of change that the audit log records.
type api struct {
	server.API
	needs   authorize.Rule
	changes *change.Kind
}

// caller is the client whose request is authorized.
type caller = authorize.Caller

// caller returns the identity of the client that sent r, for authorization and auditing.
func (n *node) caller(r *server.Request) caller {
	c := n.callerAt(r.Conn.Principal(), r.Conn.ClientHost(), r.Key)
	c.Conn, c.ClientID = r.Conn, r.ClientID
	return c
}

// callerAt builds the identity used to authorize a request, from the client's principal and host
// and the request's API key. host has the form "/127.0.0.1".
func (n *node) callerAt(principal, host string, key int16) caller {
	return caller{
		Node:       (*authorizingNode)(n),
		Authorizer: n.authorizer,
		Client:     acl.Client{Principal: principal, Addr: acl.AddrOf(host)},
		Host:       host,
		Key:        key,
	}
}

// authorizingNode adapts a node to the interface [authorize.Node].
type authorizingNode node

func (n *authorizingNode) Image() *metadata.Image { return n.image() }

func (n *authorizingNode) TopicName(byID bool, name string, id [16]byte) string {
	return (*node)(n).topicName(byID, name, id)
}

func (n *authorizingNode) SchemaRegistry() (topic, group string) {
	v := n.config.Load()
	return v.String("schema.registry.topic"), v.String("schema.registry.group.id")
}

// LogDenial puts a denial into the table of refusals. It writes the denial to the log and to the
// audit log at most once a minute for each client, operation and resource.
//
// Each combination of API and operation has its own rate limit, and existing topics are counted
// apart from unknown topics. So a client cannot hide a denial in a flood of denials for another API
// or for invented topic names.
func (n *authorizingNode) LogDenial(c caller, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string, reason acl.Reason) {
	n.noteDenial(c, op, refusal.Resource{Type: kind, Name: name})
	resource := acl.Resource(kind, name)
	class := "denials of " + acl.OperationName(op) + " in " + kmsg.NameForKey(c.Key)
	if kind == topics && n.image().Topic(name) == nil {
		class += " for unknown topics"
	}
	source, text := logging.SourceOf(c.Client.Principal, c.Host), c.Host+" "+resource
	if times, ok := n.server.MayLog(source, class, text); ok {
		n.denials.LogAttrs(n.server.Context(), slog.LevelInfo, "denied", slog.String("principal", strings.Clone(c.Client.Principal)),
			slog.String("host", strings.TrimPrefix(c.Host, "/")),
			slog.String("operation", acl.OperationName(op)), slog.String("resource", audit.Clip(resource)),
			slog.String("request", kmsg.NameForKey(c.Key)),
			slog.String("reason", reason.String()), slog.Int("times", times))
	}
	if n.audit == nil {
		return
	}
	if times, ok := n.audit.MayDeny(source, class, text); ok {
		n.audit.Denial(audit.Event{
			Client: (*node)(n).auditClient(c), Request: kmsg.NameForKey(c.Key),
			Operation: acl.OperationName(op), Reason: reason.String(), Times: times,
			Resources: []audit.Resource{{Type: strings.ToLower(kind.String()), Name: audit.Clip(name)}},
		})
	}
}

// tableOf builds the server's API table from rows. It panics if a row lacks an authorization rule
// or a kind of change, so that a new API cannot be served unprotected or unaudited by mistake.
func (n *node) tableOf(rows []api) *server.Table {
	n.rules = make(map[int16]authorize.Rule, len(rows))
	n.changes = make(map[int16]*change.Kind, len(rows))
	apis := make([]server.API, len(rows))
	for i, row := range rows {
		if row.needs == nil {
			panic("no rule says who may use " + kmsg.NameForKey(int16(row.Key)))
		}
		if row.changes == nil {
			panic("the table does not say what " + kmsg.NameForKey(int16(row.Key)) + " changes")
		}
		n.rules[int16(row.Key)], n.changes[int16(row.Key)] = row.needs, row.changes
		apis[i] = row.API
		apis[i].Internode = row.Private && row.Key != sequencer.ClientKey || isInternode(row.Key)
	}
	return server.NewTable(apis...)
}

// authorize checks the client's permissions for r, and reports whether the handler should run. If
// it returns false, it has already sent an error response or closed the connection.
func (n *node) authorize(r *server.Request) bool {
	if key := kmsg.Key(r.Key); n.isBroker && (key == kmsg.Produce || key == kmsg.Fetch) {
		// The broker's Produce and Fetch handlers check permissions themselves, which saves the
		// allocation of c below. A Fetch on a controller listener reads the metadata log, and must
		// not take this shortcut.
		return true
	}
	c := n.caller(r)
	refusal, amend := n.rules[r.Key](&c, r.Body)
	if refusal != nil {
		// Responses of gregor's own node-to-node APIs have no common error field, so close the
		// connection instead.
		if n.table.Find(r.Key).Private {
			r.DropConn("requests between nodes need CLUSTER_ACTION")
		} else {
			r.Reply(refusal)
		}
		return false
	}
	r.Amend = amend
	return true
}

// beforeHandler returns the hook that audits and authorizes each request before its handler runs.
// It returns nil if there is neither an authorizer nor an audit log.
func (n *node) beforeHandler() func(*server.Request) bool {
	switch {
	case n.audit != nil:
		return func(r *server.Request) bool {
			n.auditChange(r)
			return n.authorizer == nil || n.authorize(r)
		}
	case n.authorizer != nil:
		return n.authorize
	}
	return nil
}
