package acl

import "github.com/twmb/franz-go/pkg/kmsg"

// ClusterName is the name of the one resource of type cluster.
const ClusterName = "kafka-cluster"

// TwoPhaseCommit is an operation that kmsg does not know yet (KIP-939).
const TwoPhaseCommit kmsg.ACLOperation = 15

// unknown is the name that kmsg returns for an undefined enum value.
const unknown = "UNKNOWN"

// OperationName returns Kafka's name for an operation, such as "READ".
func OperationName(op kmsg.ACLOperation) string {
	if op == TwoPhaseCommit {
		return "TWO_PHASE_COMMIT"
	}
	return op.String()
}

// numResourceTypes is one more than the largest resource type.
const numResourceTypes = int(kmsg.ACLResourceTypeUser) + 1

var resourceTypes = [numResourceTypes]string{"Unknown", "Any", "Topic", "Group", "Cluster", "TransactionalId", "DelegationToken", "User"}

// Resource formats a resource as Kafka's authorizer log does: "Topic:LITERAL:orders".
func Resource(kind kmsg.ACLResourceType, name string) string {
	return resourceTypes[kind] + ":LITERAL:" + name
}

// Operations lists the valid operations for each resource type, besides All.
var Operations = map[kmsg.ACLResourceType][]kmsg.ACLOperation{
	kmsg.ACLResourceTypeTopic: {
		kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationCreate, kmsg.ACLOperationDescribe, kmsg.ACLOperationDelete,
		kmsg.ACLOperationAlter, kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationAlterConfigs,
	},
	kmsg.ACLResourceTypeGroup: {
		kmsg.ACLOperationRead, kmsg.ACLOperationDescribe, kmsg.ACLOperationDelete,
		kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationAlterConfigs,
	},
	kmsg.ACLResourceTypeCluster: {
		kmsg.ACLOperationCreate, kmsg.ACLOperationClusterAction, kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationAlterConfigs,
		kmsg.ACLOperationIdempotentWrite, kmsg.ACLOperationAlter, kmsg.ACLOperationDescribe,
	},
	kmsg.ACLResourceTypeTransactionalId: {kmsg.ACLOperationDescribe, kmsg.ACLOperationWrite, TwoPhaseCommit},
	kmsg.ACLResourceTypeDelegationToken: {kmsg.ACLOperationDescribe},
	kmsg.ACLResourceTypeUser:            {kmsg.ACLOperationCreateTokens, kmsg.ACLOperationDescribeTokens},
}
