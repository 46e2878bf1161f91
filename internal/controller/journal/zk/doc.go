// Package zk stores the metadata log in ZooKeeper 3.5 or later, on a single server or an ensemble.
// Every broker reads the log, and any broker can become its leader, the active controller.
//
// A [Client] is a connection that survives the expiry of sessions. An [Engine] implements
// journal.Journal on top of a Client. A [Mirror] keeps the znodes of Apache Kafka 3.9 working for
// operators and tools. Commands connect without joining the cluster, through [Tool], [Migration]
// and [Rebuilder]. The caller must close a Mirror before its Engine, and an Engine before its
// Client.
//
// Package transport provides the connections, and package zkdata the format of Kafka's znodes.
//
// # The log
//
// The log is a stream of record batches, cut into numbered znodes below /gregor/log. The head,
// /gregor/head, stores which of these znodes are valid and which snapshot precedes them. Three
// invariants keep the log safe:
//
//   - Data counts only once the head refers to it. Large batches and snapshots are written in
//     chunks first, and one write of the head then commits them.
//   - Every write of a leader to the log is a multi operation that checks the version of
//     /controller_epoch, and every election changes that version. This check is the fence:
//     ZooKeeper refuses all later writes of a former leader, whatever that leader believes.
//   - Committed znodes are never changed, and are deleted only after the head has stopped referring
//     to them.
//
// Start reading at Engine.write and Engine.campaign. docs/decisions/0015-metadata-in-zookeeper.md
// describes the layout and the limits.
//
// # Kafka's znodes
//
// The log is the only source of truth. Kafka's znodes for topics and settings are a copy, which the
// active controller writes, and which may lag behind. Tools also write to Kafka's znodes. The code
// that handles their writes uses these terms:
//
//   - An order is a request below /admin: to delete a topic, reassign partitions or elect leaders.
//   - An entity is a user or a broker with a znode below /config. kafka-configs --zookeeper writes
//     that znode, and then an announcement, which is Kafka's change notification below
//     /config/changes.
//   - The baseline of an entity records which values in its znode the controller already knows.
//     Only the differences from the baseline count as a change by a tool.
//   - A client's request overtakes an announcement if it changes the same setting while the
//     announcement is pending. The controller then writes a note to ZooKeeper, called a stamp, so
//     that the announcement cannot undo the request.
//
// # Access control
//
// A cluster is open if everybody may change its znodes, and protected if only its owners may. The
// owners are the identities in the ACL of /gregor. A znode is locked if its ACL excludes the
// brokers. An entity whose znode was locked is distrusted: its data is ignored until the controller
// has corrected it.
package zk
