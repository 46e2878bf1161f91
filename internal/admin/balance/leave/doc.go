// Package leave decommissions nodes, or one log directory. Prepare previews the steps, and Execute
// performs them in this order:
//
//   - Cordon the brokers or the directory, so that they get no new replicas (KIP-1066).
//   - Move the replicas away, with package run.
//   - Check that no deleted topic that can still be restored would lose its last replica.
//   - Remove the nodes from the controller quorum.
//   - Unregister the nodes once they have stopped.
//
// The package uses only Kafka's APIs, and keeps no state outside the cluster. Each step is derived
// from the current state of the cluster, so repeating a task resumes it. When Execute cordons a
// directory, it also writes a dynamic setting, called a mark. The mark records that this package,
// and not the operator, has cordoned the directory.
package leave
