// Package controller decides all changes of the cluster's metadata: brokers, topics, leaders, ISRs,
// settings and permissions. The active controller is the only writer of the metadata log. Every
// node replays that log into immutable images.
//
// The other packages of this folder surround it:
//
//   - journal is the interface of the replicated metadata log. journal/raft implements it with a
//     quorum of controllers, and journal/zk in ZooKeeper.
//   - forward sends a broker's requests to the active controller, on whichever node it runs.
//   - placement chooses the brokers for new replicas.
//
// # Structure
//
// The state machine (machine) receives an event and the time, and returns a decision: records and a
// reply. It has no clock, file, goroutine or randomness of its own. Its hard state follows from the
// records. Its soft state, such as the brokers' heartbeats, is lost in a failover, and the brokers
// supply it again.
//
// The event loop is one goroutine. It runs the machine and appends the records. A second goroutine,
// the loader, turns committed records into images. A third passes the images to this node's broker.
// The first two never wait for the broker, so a hung data disk cannot stop the controller.
//
// # Invariants
//
//   - The machine runs ahead of the committed log, but a reply is sent only when every record that
//     it may depend on is committed (Controller.decide).
//   - Uncommitted state never leaves the machine. When this node loses the leadership, the machine
//     is discarded, and the next machine starts from a committed image (Controller.drop).
//   - Elections and ISR changes all go through partitionChange.record, and the callers only state
//     their intent. See docs/decisions/0008.
//   - A leader is elected from the replicas that are known to have all committed records. If there
//     is no such replica, the controller compares the logs. It waits while a replica that it has
//     not heard from may have more records. Only an unclean election skips that wait.
//
// # Vocabulary
//
//   - A replica is complete if it has all committed records. Its log is intact if it has lost
//     nothing that its broker wrote, as after a crash of only the process.
//   - A report describes the log of a replica whose partition has no leader. Brokers send reports
//     in gregor's own request ReportLogs.
//   - A departure is the metadata about a replica outside the ISR. The replica is marked as behind
//     once records might have been committed without it.
//   - A tenure is one uninterrupted leadership of this node, and the lifetime of one machine.
//   - A pin is a setting that the controller adds to a topic with deletion.protection, so that no
//     broker's default can shorten its retention.
//
// The caller must pass a journal that is not started, must not block in callbacks, and must call
// Close.
package controller
