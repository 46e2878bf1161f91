package broker

import (
	"log/slog"
	"strings"

	"gregor/internal/auth/acl"
	"gregor/internal/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// api is a row of a table: how the server serves an API, and what a client must be allowed to do for it.
type api struct {
	server.API
	needs rule
}

// rule decides what is left of a request. With a refusal nothing is left, and that is the answer. Otherwise the rule has taken out of the
// request what the client may not use, and amend, if it is not nil, says so in the answer.
type rule func(c *caller, req kmsg.Request) (refusal kmsg.Response, amend func(kmsg.Response))

// caller is the client whose request is authorized.
type caller struct {
	node   *node
	client acl.Client
	host   string // "/127.0.0.1"
	key    int16  // of the request
}

func (n *node) caller(r *server.Request) caller {
	return caller{n, acl.Client{Principal: r.Conn.Principal(), Addr: acl.AddrOf(r.Conn.ClientHost())}, r.Conn.ClientHost(), r.Key}
}

// may reports whether the client may do something with a resource. A denial is logged. Without an authorizer everybody may do everything.
func (c caller) may(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	if c.node.authorizer == nil {
		return true
	}
	reason := c.node.authorizer.Authorize(c.client, op, kind, name)
	if !reason.Allowed {
		c.node.logDenial(c, op, kind, name, reason)
	}
	return reason.Allowed
}

// sees is may for what a client did not ask for by name: a list leaves out what is denied, and the log does not mention it.
func (c caller) sees(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	return c.node.authorizer == nil || c.node.authorizer.Authorize(c.client, op, kind, name).Allowed
}

func (c caller) mayCluster(op kmsg.ACLOperation) bool {
	return c.may(op, kmsg.ACLResourceTypeCluster, acl.ClusterName)
}

func (c caller) seesCluster(op kmsg.ACLOperation) bool {
	return c.sees(op, kmsg.ACLResourceTypeCluster, acl.ClusterName)
}

// operations returns those of the possible operations that the client may do, as the bit field of KIP-430.
func (c caller) operations(possible int32, kind kmsg.ACLResourceType, name string) int32 {
	if c.node.authorizer == nil {
		return possible
	}
	allowed := int32(0)
	for op := kmsg.ACLOperationRead; op <= acl.TwoPhaseCommit; op++ {
		if bit := int32(1) << op; possible&bit != 0 && c.sees(op, kind, name) {
			allowed |= bit
		}
	}
	return allowed
}

// clusterOperations is operations on the cluster. Who may not describe it is told nothing.
func (c caller) clusterOperations() int32 {
	if !c.mayCluster(kmsg.ACLOperationDescribe) {
		return 0
	}
	return c.operations(clusterOperations, kmsg.ACLResourceTypeCluster, acl.ClusterName)
}

// logDenial writes one line a minute for each client, operation and resource.
func (n *node) logDenial(c caller, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string, reason acl.Reason) {
	resource := acl.Resource(kind, name)
	times, ok := n.server.MayLog(strings.Join([]string{"denied", c.client.Principal, c.host, acl.OperationName(op), resource}, "\x00"))
	if ok {
		n.audit.LogAttrs(n.server.Context(), slog.LevelInfo, "denied", slog.String("principal", strings.Clone(c.client.Principal)), slog.String("host", strings.TrimPrefix(c.host, "/")),
			slog.String("operation", acl.OperationName(op)), slog.String("resource", resource), slog.String("request", kmsg.NameForKey(c.key)),
			slog.String("reason", reason.String()), slog.Int("times", times))
	}
}

// tableOf makes the server's table. It panics if a row has no rule: an API that nobody thought about must not be served.
func (n *node) tableOf(rows []api) *server.Table {
	n.rules = make(map[int16]rule, len(rows))
	apis := make([]server.API, len(rows))
	for i, row := range rows {
		if row.needs == nil {
			panic("no rule says who may use " + kmsg.NameForKey(int16(row.Key)))
		}
		n.rules[int16(row.Key)] = row.needs
		apis[i] = row.API
		apis[i].Internode = row.Private || isInternode(row.Key)
	}
	return server.NewTable(apis...)
}

// authorize applies the rule of a request. It reports whether the request goes on to its function.
func (n *node) authorize(r *server.Request) bool {
	if key := kmsg.Key(r.Key); n.isBroker && (key == kmsg.Produce || key == kmsg.Fetch) {
		return true // their functions ask, and the caller below would be an allocation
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

// authorizes returns authorize, or nil without an authorizer: then requests do not come by it.
func (n *node) authorizes() func(*server.Request) bool {
	if n.authorizer == nil {
		return nil
	}
	return n.authorize
}
