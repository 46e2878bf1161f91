package authorize

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Short names of operations and kinds of resources.
const (
	toRead            = kmsg.ACLOperationRead
	toWrite           = kmsg.ACLOperationWrite
	toCreate          = kmsg.ACLOperationCreate
	toDelete          = kmsg.ACLOperationDelete
	toAlter           = kmsg.ACLOperationAlter
	toDescribe        = kmsg.ACLOperationDescribe
	toAct             = kmsg.ACLOperationClusterAction
	toDescribeConfigs = kmsg.ACLOperationDescribeConfigs

	topics         = kmsg.ACLResourceTypeTopic
	groups         = kmsg.ACLResourceTypeGroup
	transactionals = kmsg.ACLResourceTypeTransactionalId
)

// Everybody is the rule of requests that need no permission.
func Everybody(*Caller, kmsg.Request) (kmsg.Response, func(kmsg.Response)) { return nil, nil }

// CheckedByHandler returns a rule that checks nothing, for APIs whose handlers check permissions
// themselves. The parameters only document, in the API table, which permission the handler checks.
func CheckedByHandler(kmsg.ACLOperation, kmsg.ACLResourceType) Rule { return Everybody }

// OnCluster requires op on the cluster.
func OnCluster(op kmsg.ACLOperation) Rule {
	return func(c *Caller, req kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
		if c.mustRetry(req) {
			return refusal(req, kerr.NotController), nil
		}
		if c.MayCluster(op) {
			return nil, nil
		}
		return clusterRefusal(req, op), nil
	}
}

// mustRetry reports whether a broker's request has reached a controller that has not loaded its
// ACLs yet. That happens because the first controller of a cluster is announced before it has
// applied any metadata. The broker must get a retriable error, since it treats a denial as final.
func (c Caller) mustRetry(req kmsg.Request) bool {
	switch kmsg.Key(req.Key()) {
	case kmsg.BrokerRegistration, kmsg.BrokerHeartbeat, kmsg.AlterPartition,
		kmsg.AllocateProducerIDs, kmsg.AssignReplicasToDirs, kmsg.Envelope:
		return c.Authorizer != nil && c.Authorizer.Index() == nil && !c.SeesCluster(toAct)
	}
	return false
}

// OnGroup requires op on the group that the request names.
func OnGroup(op kmsg.ACLOperation) Rule {
	return func(c *Caller, req kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
		if c.May(op, groups, GroupOf(req)) {
			return nil, nil
		}
		return refusal(req, kerr.GroupAuthorizationFailed), nil
	}
}

// GroupOf returns the one group that a request names.
func GroupOf(req kmsg.Request) string {
	switch req := req.(type) {
	case *kmsg.JoinGroupRequest:
		return req.Group
	case *kmsg.SyncGroupRequest:
		return req.Group
	case *kmsg.HeartbeatRequest:
		return req.Group
	case *kmsg.LeaveGroupRequest:
		return req.Group
	case *kmsg.OffsetCommitRequest:
		return req.Group
	case *kmsg.OffsetDeleteRequest:
		return req.Group
	case *kmsg.TxnOffsetCommitRequest:
		return req.Group
	case *kmsg.AddOffsetsToTxnRequest:
		return req.Group
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return req.Group
	case *kmsg.StreamsGroupHeartbeatRequest:
		return req.Group
	case *kmsg.StreamsGroupTopologyDescriptionUpdateRequest:
		return req.Group
	case *kmsg.ShareGroupHeartbeatRequest:
		return req.GroupID
	case *kmsg.AlterShareGroupOffsetsRequest:
		return req.GroupID
	case *kmsg.DeleteShareGroupOffsetsRequest:
		return req.GroupID
	case *kmsg.ShareFetchRequest:
		return *cmp.Or(req.GroupID, new(""))
	case *kmsg.ShareAcknowledgeRequest:
		return *cmp.Or(req.GroupID, new(""))
	}
	panic("no group in " + kmsg.NameForKey(req.Key()))
}

// OnTransactional requires Write on the transactional id that the request names.
func OnTransactional(c *Caller, req kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	id := ""
	switch req := req.(type) {
	case *kmsg.AddOffsetsToTxnRequest:
		id = req.TransactionalID
	case *kmsg.EndTxnRequest:
		id = req.TransactionalID
	case *kmsg.TxnOffsetCommitRequest:
		id = req.TransactionalID
	default:
		panic("no transactional id in " + kmsg.NameForKey(req.Key()))
	}
	if c.May(toWrite, transactionals, id) {
		return nil, nil
	}
	return refusal(req, kerr.TransactionalIDAuthorizationFailed), nil
}

// All returns a rule that applies several rules in order, and stops at the first refusal. Only the
// last rule may deny just a part of the request, because the amend functions of the others are
// discarded.
func All(rules ...Rule) Rule {
	return func(c *Caller, req kmsg.Request) (refusal kmsg.Response, amend func(kmsg.Response)) {
		for _, r := range rules {
			refusal, amend = r(c, req)
			if refusal != nil {
				return refusal, nil
			}
		}
		return nil, amend
	}
}

// OnProducer authorizes InitProducerId. It requires Write on the transactional id. A request
// without a transactional id requires IdempotentWrite on the cluster, or Write on any topic
// (KIP-679).
func OnProducer(c *Caller, req kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	id := req.(*kmsg.InitProducerIDRequest).TransactionalID
	switch {
	case id != nil:
		if !c.May(toWrite, transactionals, *id) {
			return refusal(req, kerr.TransactionalIDAuthorizationFailed), nil
		}
	case !c.SeesCluster(kmsg.ACLOperationIdempotentWrite) && !c.Authorizer.AuthorizeAny(c.Client, toWrite, topics):
		c.MayCluster(kmsg.ACLOperationIdempotentWrite) // called only to log the denial
		return refusal(req, kerr.ClusterAuthorizationFailed), nil
	}
	return nil, nil
}

// OnMarkers authorizes WriteTxnMarkers. It requires Alter or ClusterAction on the cluster.
func OnMarkers(c *Caller, req kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	if c.SeesCluster(toAlter) {
		return nil, nil
	}
	return OnCluster(toAct)(c, req)
}
