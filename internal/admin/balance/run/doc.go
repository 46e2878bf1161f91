// Package run reads the state of a cluster and moves replicas to reach a goal, such as an even
// load. It uses only Kafka's APIs, so it also works on Apache Kafka. Its callers are the command
// line tools, the console and automatic balancing. They differ only in their goal and their Client.
// Start reading at Execute and runner.step.
//
// A run is one call of Execute. It has these phases:
//
//   - Survey the partitions and disks of all brokers, and let package plan compute the moves.
//   - Start a few moves at a time, each after checking it against the current state of the cluster,
//     and poll them until they end.
//   - Survey the cluster again, and make a new plan if it has changed other than by these moves.
//   - Elect the preferred leaders, and remove the throttles and the run's stored state.
//
// # State in the cluster
//
// A run stores its state in cluster-wide dynamic settings, which are called marks. The data is in
// each setting's name (see markPrefix, and decision 31 in docs/decisions). So any process can adopt
// the moves of a crashed run, or cancel them. The code uses three more terms:
//
//   - A claim is a mark that serves as a lock, so that only one run is active.
//   - A stamp is a mark that shows whether a broker has applied the run's latest write.
//   - To take a move back means to cancel it.
//
// # Invariants
//
//   - A mark is written before the change that it describes, and removed after that change has
//     ended or been undone.
//   - A run never changes another tool's reassignment or throttle entries, and never raises a rate
//     that the operator has set.
//   - A run neither starts nor cancels a move if that would shrink the ISR, except to lower the
//     replication factor.
package run
