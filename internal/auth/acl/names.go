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
