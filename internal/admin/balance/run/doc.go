// Package run reads the state of a cluster and executes a balancing goal. It uses only Kafka's
// APIs, so it also works on Apache Kafka. The commands, the console, gregor migrate and package
// auto differ only in their goal and their Client. Start reading at Execute and runner.step.
//
// A run is one call of Execute. It has these phases:
//
//   - Survey the partitions and disks of all brokers, and let package plan compute the moves.
//   - Start a few moves at a time, each after checking it against the current state of the cluster,
//     and poll them until they end.
//   - Survey the cluster again, and make a new plan if anything else has changed.
//   - Elect the preferred leaders, and remove the throttles and marks.
//
// # State in the cluster
//
// A run stores its state as marks: cluster-wide dynamic settings whose names carry the data (see
// markPrefix, and decision 31). So any process can adopt the moves of a crashed run, or cancel
// them. A claim is the mark that makes a run the only active run. A stamp is a mark that shows
// whether a broker has applied the run's latest write. To take a move back means to cancel it.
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
