package authorize

import (
	"gregor/internal/auth/acl"
	"gregor/internal/metadata"
	"gregor/internal/metadata/schemausage"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Rule authorizes a request. If the whole request is denied, it returns the error response.
// Otherwise it removes any denied parts from the request, and may return a function that adds their
// errors to the response.
type Rule func(c *Caller, req kmsg.Request) (refusal kmsg.Response, amend func(kmsg.Response))

// Node gives the authorization checks access to the node that serves a request.
type Node interface {
	Image() *metadata.Image
	// TopicName returns name, or if byID is set, the name of the topic with the given id. It
	// returns "" for an unknown id.
	TopicName(byID bool, name string, id [16]byte) string
	// SchemaRegistry returns schema.registry.topic and schema.registry.group.id.
	SchemaRegistry() (topic, group string)
	// LogDenial is called when a client was denied something that it asked for by name.
	LogDenial(c Caller, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string, reason acl.Reason)
}

// Caller is the client whose request is authorized.
type Caller struct {
	Node       Node
	Authorizer *acl.Authorizer // nil: everybody may do everything
	Client     acl.Client
	Host       string // the client's address, in the form "/127.0.0.1"
	Key        int16  // the API key of the request

	// The remaining fields are used only for the audit log. Conn is nil if the node acts on its own
	// behalf. If Forwarded is set, Conn is the connection of the broker that sent the request in an
	// Envelope.
	Conn      *server.Conn
	ClientID  string
	Forwarded bool
}

// May reports whether the client may do something with a resource. A denial is logged. Without an
// authorizer everybody may do everything.
func (c Caller) May(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	if c.Authorizer == nil {
		return true
	}
	reason := c.Authorizer.Authorize(c.Client, op, kind, name)
	if reason.Allowed {
		return true
	}
	// Brokers need no extra ACLs for the few resources that they use as ordinary clients. This
	// exception applies only if no ACL matches: an explicit Deny still wins.
	if !reason.Denies() && c.isBroker() && c.isWorkOfBrokers(kind, name) {
		return true
	}
	c.Node.LogDenial(c, op, kind, name, reason)
	return false
}

// isWorkOfBrokers reports whether brokers send this kind of request for this resource as part of
// their own work. For example, they fetch from __remote_log_metadata and from the schemas topic.
func (c Caller) isWorkOfBrokers(kind kmsg.ACLResourceType, name string) bool {
	schemasTopic, registryGroup := c.Node.SchemaRegistry()
	switch kmsg.Key(c.Key) {
	case kmsg.Produce:
		return kind == kmsg.ACLResourceTypeTopic && name == ident.RemoteLogTopic
	case kmsg.Fetch, kmsg.ListOffsets:
		return kind == kmsg.ACLResourceTypeTopic && (name == ident.RemoteLogTopic || name == schemasTopic)
	// Brokers may create the schemas topic. Look its name up in the metadata, because this check
	// also runs on the controller, which does not have the brokers' setting schema.registry.topic.
	case kmsg.CreateTopics:
		return kind == kmsg.ACLResourceTypeTopic && schemausage.Of(c.Node.Image(), name) != nil
	case kmsg.DescribeGroups:
		return kind == kmsg.ACLResourceTypeGroup && name == registryGroup
	}
	return false
}

// isBroker reports whether the client is explicitly allowed ClusterAction, the permission that
// identifies brokers. Access through allow.everyone.if.no.acl.found does not count. Otherwise, if
// the cluster resource had no ACLs, every client would pass as a broker and bypass the ACLs of a
// topic.
func (c Caller) isBroker() bool {
	return c.Authorizer.Authorize(c.Client, toAct, kmsg.ACLResourceTypeCluster, acl.ClusterName).Allows()
}

// Sees reports whether the client may perform op on a resource. Unlike May, it does not log a
// denial, and grants brokers no implicit access. Use it to filter a listing, or when another
// permission could still allow the request.
func (c Caller) Sees(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	return c.Authorizer == nil || c.Authorizer.Authorize(c.Client, op, kind, name).Allowed
}

// MayCluster calls May with the cluster as the resource.
func (c Caller) MayCluster(op kmsg.ACLOperation) bool {
	return c.May(op, kmsg.ACLResourceTypeCluster, acl.ClusterName)
}

// SeesCluster reports whether the client may perform op on the cluster. It does not log a denial.
func (c Caller) SeesCluster(op kmsg.ACLOperation) bool {
	return c.Sees(op, kmsg.ACLResourceTypeCluster, acl.ClusterName)
}

// Operations returns which of the given operations the client may perform on a resource. The
// argument and the result are bit fields as in KIP-430.
func (c Caller) Operations(possible int32, kind kmsg.ACLResourceType, name string) int32 {
	if c.Authorizer == nil {
		return possible
	}
	allowed := int32(0)
	for op := kmsg.ACLOperationRead; op <= acl.TwoPhaseCommit; op++ {
		if bit := int32(1) << op; possible&bit != 0 && c.Sees(op, kind, name) {
			allowed |= bit
		}
	}
	return allowed
}

// ClusterOperations returns the operations that the client may perform on the cluster, or 0 if it
// may not describe the cluster.
func (c Caller) ClusterOperations() int32 {
	if !c.MayCluster(kmsg.ACLOperationDescribe) {
		return 0
	}
	return c.Operations(clusterOperations, kmsg.ACLResourceTypeCluster, acl.ClusterName)
}
