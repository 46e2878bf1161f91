// Package node assembles a broker, a controller, or both from the packages in the other folders. It
// contains the wiring and the order of start and stop, and it is the only package that knows all
// parts. It keeps no global state, so several nodes can run in one process.
//
// The caller must Close each Node that [Start] has returned, even after the node has failed.
//
// # Start and stop
//
// A node starts its parts in this order: listeners, membership, locks of the directories, control
// plane, logs, coordinators and replicas, broker. It stops them in roughly the opposite order.
// start.go and stop.go explain each step. The order maintains these invariants:
//
//   - A node changes no data before it knows which cluster it belongs to.
//   - A broker opens no partition before it has compared the current metadata with its directories.
//   - A broker applies no retention and leads no partition on the basis of metadata from before its
//     own registration.
//   - A directory stays locked for as long as the metadata log in it is open.
//
// # The packages of this folder
//
// Package membership decides whether a node may start, and registers the node with the controller.
// Package controlplane provides the metadata log and the controller, on Raft or on ZooKeeper.
// Package settings converts Kafka's settings into the options of each part. Packages interbroker,
// monitoring and audittopic connect a running node to other brokers, to HTTP clients, and to the
// topic of the audit log.
//
// The other packages change what a node starts from: format prepares a directory, recovery rebuilds
// lost metadata, standby takes over from Apache Kafka on ZooKeeper, and tocontrollers moves a
// cluster from ZooKeeper to a Raft quorum.
//
// # Goroutines
//
// Every part that starts a goroutine has a Close method that waits for it. Long polls and requests
// with acks=all are entries in a table, not goroutines. A node runs these goroutines:
//
//   - One for each busy client connection, and another while a delayed reply is written. On Linux,
//     the idle connections of a server share one goroutine.
//   - One for each shard of a coordinator, each share partition in use, and each ShareFetch.
//   - A few for the jobs of a coordinator, while it has jobs. Long jobs get at most half of the
//     processors.
//   - One each for the controller, the loader of the metadata, the broker's publishers, and the
//     journal.
//   - num.replica.fetchers for each pair of a leader and a log directory, and two for each
//     connection to another node.
//   - About a dozen for each log directory: flushes, retention, checkpoints, the removal of files,
//     the watchdog. Up to 32 more run while the directory applies metadata. Close does not wait for
//     goroutines that a hung disk blocks.
//   - One for each destination of the audit log, for each listener that fetches the keys of an
//     identity provider, and for the TLS stores between nodes.
//   - One for automatic balancing while it is on, and one for a balancing run that the console has
//     started.
//   - With tiered storage, a few for the tasks, the backup and the restore, one for each broker
//     that leads partitions of __remote_log_metadata, and one for each running copy, deletion and
//     download.
//   - For each mirror, one that plans the copying, and one for each connection on which it reads
//     from the source: up to 42 for each broker of the source. The broker with the lowest id has
//     one more, which copies topics, settings and offsets. A question of gregor mirror, and the
//     second after an election, take one each. A cluster without mirrors has none of these.
//   - With backup.url, one that keeps the schedule, and a few more while a backup runs.
//   - One for the store of the schemas from its first use, and one for each connection to the
//     registry.
//   - One each for the log cleaner, the periodic check of the logs for damage, and heartbeats.
package node
