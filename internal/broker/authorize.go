package broker

import (
	"log/slog"
	"strings"

	"gregor/internal/auth/acl"
	"gregor/internal/auth/audit"
	"gregor/internal/auth/audit/change"
	"gregor/internal/base/logging"
	"gregor/internal/broker/authorize"
	"gregor/internal/metadata"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Short names for the tables of APIs.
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

// noTopic is the error code for a topic that the client may not use.
var noTopic = kerr.TopicAuthorizationFailed.Code

// api is a row of a table: how the server serves an API, what a client must be allowed to do for it, and what it changes.
type api struct {
	server.API
	needs   authorize.Rule
	changes *change.Kind
}

// caller is the client whose request is authorized.
type caller = authorize.Caller

// caller returns the client of a request.
func (n *node) caller(r *server.Request) caller {
	c := n.callerAt(r.Conn.Principal(), r.Conn.ClientHost(), r.Key)
	c.Conn, c.ClientID = r.Conn, r.ClientID
	return c
}

// callerAt returns a client that sends a request with this key from a host, such as "/127.0.0.1".
func (n *node) callerAt(principal, host string, key int16) caller {
	return caller{Node: (*authorizingNode)(n), Authorizer: n.authorizer, Client: acl.Client{Principal: principal, Addr: acl.AddrOf(host)}, Host: host, Key: key}
}

// authorizingNode is a node as an [authorize.Node].
type authorizingNode node

func (n *authorizingNode) Image() *metadata.Image { return n.image() }

func (n *authorizingNode) TopicName(byID bool, name string, id [16]byte) string {
	return (*node)(n).topicName(byID, name, id)
}

func (n *authorizingNode) SchemaRegistry() (topic, group string) {
	v := n.config.Load()
	return v.String("schema.registry.topic"), v.String("schema.registry.group.id")
}

// LogDenial writes one line a minute for each client, operation and resource, and likewise one event of the audit log.
//
// Each request and operation is a class with a share of its own, and so are the topics that exist. So a client cannot hide a denial
// behind many others that are easier to cause, or behind names that it has made up.
func (n *authorizingNode) LogDenial(c caller, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string, reason acl.Reason) {
	resource := acl.Resource(kind, name)
	class := "denials of " + acl.OperationName(op) + " in " + kmsg.NameForKey(c.Key)
	if kind == topics && n.image().Topic(name) == nil {
		class += " for unknown topics"
	}
	source, text := logging.SourceOf(c.Client.Principal, c.Host), c.Host+" "+resource
	if times, ok := n.server.MayLog(source, class, text); ok {
		n.denials.LogAttrs(n.server.Context(), slog.LevelInfo, "denied", slog.String("principal", strings.Clone(c.Client.Principal)), slog.String("host", strings.TrimPrefix(c.Host, "/")),
			slog.String("operation", acl.OperationName(op)), slog.String("resource", audit.Clip(resource)), slog.String("request", kmsg.NameForKey(c.Key)),
			slog.String("reason", reason.String()), slog.Int("times", times))
	}
	if n.audit == nil {
		return
	}
	if times, ok := n.audit.MayDeny(source, class, text); ok {
		n.audit.Denial(audit.Event{
			Client: (*node)(n).auditClient(c), Request: kmsg.NameForKey(c.Key), Operation: acl.OperationName(op), Reason: reason.String(), Times: times,
			Resources: []audit.Resource{{Type: strings.ToLower(kind.String()), Name: audit.Clip(name)}},
		})
	}
}

// tableOf makes the server's table. It panics if a row has no rule, or does not say what it changes: an API that nobody thought about
// must not be served.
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
		apis[i].Internode = row.Private || isInternode(row.Key)
	}
	return server.NewTable(apis...)
}

// authorize applies the rule of a request. It reports whether the request goes on to its function.
func (n *node) authorize(r *server.Request) bool {
	if key := kmsg.Key(r.Key); n.isBroker && (key == kmsg.Produce || key == kmsg.Fetch) {
		return true // their handlers check the permissions, and the caller below would allocate
	}
	c := n.caller(r)
	refusal, amend := n.rules[r.Key](&c, r.Body)
	if refusal != nil {
		if n.table.Find(r.Key).Private { // its responses have no place for an error
			r.DropConn("requests between nodes need CLUSTER_ACTION")
		} else {
			r.Reply(refusal)
		}
		return false
	}
	r.Amend = amend
	return true
}

// beforeHandler returns what the server does with each request before its function, or nil without an authorizer and an audit log.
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
