package broker

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The words of the tables of APIs.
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

// everybody is the rule of requests that need no permission.
func everybody(*caller, kmsg.Request) (kmsg.Response, func(kmsg.Response)) { return nil, nil }

// inside is the rule of requests whose functions ask the caller themselves. Its parameters are what they ask for.
func inside(kmsg.ACLOperation, kmsg.ACLResourceType) rule { return everybody }

// onCluster needs an operation on the cluster.
func onCluster(op kmsg.ACLOperation) rule {
	return func(c *caller, req kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
		if c.mayCluster(op) {
			return nil, nil
		}
		return clusterRefusal(req, op), nil
	}
}

// onGroup needs an operation on the group that the request names.
func onGroup(op kmsg.ACLOperation) rule {
	return func(c *caller, req kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
		if c.may(op, groups, groupOf(req)) {
			return nil, nil
		}
		return refusal(req, kerr.GroupAuthorizationFailed), nil
	}
}

func groupOf(req kmsg.Request) string {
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

// onTransactional needs Write on the transactional id that the request names.
func onTransactional(c *caller, req kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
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
	if c.may(toWrite, transactionals, id) {
		return nil, nil
	}
	return refusal(req, kerr.TransactionalIDAuthorizationFailed), nil
}

// both needs what each of several rules needs, in their order.
func both(rules ...rule) rule {
	return func(c *caller, req kmsg.Request) (refusal kmsg.Response, amend func(kmsg.Response)) {
		for _, r := range rules {
			if refusal, amend = r(c, req); refusal != nil {
				return refusal, nil
			}
		}
		return nil, amend // only the last one is about a part of the request
	}
}

// onProducer needs Write on the transactional id. Without one it needs IdempotentWrite on the cluster, or Write on any topic (KIP-679).
func onProducer(c *caller, req kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	id := req.(*kmsg.InitProducerIDRequest).TransactionalID
	switch {
	case id != nil:
		if !c.may(toWrite, transactionals, *id) {
			return refusal(req, kerr.TransactionalIDAuthorizationFailed), nil
		}
	case !c.seesCluster(kmsg.ACLOperationIdempotentWrite) && !c.node.authorizer.AuthorizeAny(c.client, toWrite, topics):
		c.mayCluster(kmsg.ACLOperationIdempotentWrite) // for the log
		return refusal(req, kerr.ClusterAuthorizationFailed), nil
	}
	return nil, nil
}

// onMarkers needs Alter or ClusterAction on the cluster.
func onMarkers(c *caller, req kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	if c.seesCluster(toAlter) {
		return nil, nil
	}
	return onCluster(toAct)(c, req)
}

// split divides the items of a request into those that the client may use and the others.
func split[T any](items []T, may func(*T) bool) (kept, denied []T) {
	kept = items[:0]
	for i := range items {
		if item := items[i]; may(&item) {
			kept = append(kept, item)
		} else {
			denied = append(denied, item)
		}
	}
	return kept, denied
}
