// Package balance contains no code. Its subpackages move replicas between brokers and disks:
//
//   - plan computes the moves that achieve a goal. It is a pure function.
//   - differ finds broker settings that make a move unsafe, such as a shorter retention.
//   - run executes a goal through Kafka's APIs, with throttles. connect adapts a franz-go client
//     for run, and report formats plans and progress.
//   - leave builds on run to decommission nodes and log directories.
//   - auto starts runs from inside a broker, without an operator.
//   - watch reports imbalance and differing broker settings as health problems.
//
// The state of a run is stored in the cluster, so any process can resume or cancel it.
package balance
