// Package tocontrollers moves a stopped cluster from ZooKeeper to a quorum of controllers, and
// back: `gregor migrate to-controllers`.
//
// Both kinds of cluster use the same metadata log. So the move transfers that log with its offsets,
// epochs, registrations and ISRs. For the partitions it is an ordinary restart, and their files are
// not touched.
//
// The invariant is that at most one side, ZooKeeper or the quorum, can write the log. Two switches
// enforce it:
//   - While the znode /gregor/head records a migration ([zk.Move]), no broker starts on ZooKeeper.
//     The code then calls ZooKeeper "closed".
//   - The version in a node's meta.properties determines on which side that node can start.
//
// A voter is called "seeded" once it has received the log from ZooKeeper. It is called "returned"
// once a rollback has collected its log. planForward and planRollback explain the order of the
// steps.
//
// The command keeps no other state: each run plans the remaining steps. So it can be killed at any
// time, and can run on several machines at once. See
// docs/decisions/0035-from-zookeeper-to-controllers.md.
package tocontrollers
