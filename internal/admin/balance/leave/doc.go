// Package leave decommissions nodes, or one log directory. Prepare previews the steps, and Execute
// performs them in this order:
//
//   - Cordon the brokers or the directory, so that they get no new replicas (KIP-1066).
//   - Move the replicas away, with package run.
//   - Check that the trash does not lose the last copy of a deleted topic.
//   - Remove the nodes from the controller quorum.
//   - Unregister the nodes once they have stopped.
//
// The package uses only Kafka's APIs, and keeps no state outside the cluster. Each step is derived
// from the current state of the cluster, so repeating a task resumes it. Each directory that
// Execute cordons gets a mark, a dynamic setting that distinguishes the cordon from an operator's.
package leave
