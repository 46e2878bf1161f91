// Package node assembles one process. It starts the parts in this order: listeners, membership, log directories, control plane
// (the metadata log and the controller), replicas, coordinators, broker. It stops them in the opposite order. It has only this order
// and the wiring, and only this package knows all parts. It keeps no global state: two nodes can run in one process.
//
// The caller must Close each Node that Start returned, also after Failed reported that it cannot continue.
//
//	node.go          Node and its options
//	start.go         the order of a start
//	stop.go          the order of a stop, and failure
//	check.go         the checks of a start, without the start
//	dirs.go          wiring of the log directories; hung.go, hung_start.go: a disk that hangs
//	set_aside.go     the search for set-aside data in them
//	replicas.go      wiring of the replica manager
//	coordinators.go  wiring of the coordinators of groups, transactions and share groups
//	broker.go        wiring of the broker's server, its registration and its monitoring
//	standing.go      wiring of readiness, and of a broker whose metadata stands still
//	audit.go         wiring of the audit log
//	balancer.go      wiring of automatic balancing
//	tiered.go        wiring of tiered storage; tiered_links.go: between it and the replicas; tiered_metrics.go: its figures
//	tiered_trim.go   wiring of the trimming of __remote_log_metadata; tiered_process.go: who this process is for the store
//	tiered_backup.go  wiring of the backup in the remote tier; tiered_resume.go: of the logs that continue after it
//	registry.go      wiring of the store of the schema registry; registry_port.go: of its port; registry_validation.go: of validation
//	publishers.go    which parts follow the metadata, and in which order
//	problems.go      which parts say what is wrong with them
//	hooks.go, embedded.go  for a cluster inside a Go program
//
// # Goroutines
//
// Everything that starts a goroutine has a Close that waits for it. A long poll and a request with acks=all are entries in a
// table, not goroutines. A node runs these:
//
//   - One for each busy client connection, and another while a late reply is written. On Linux, the idle connections of a server
//     share one.
//   - One for each shard of a coordinator, each share partition in use, and each ShareFetch.
//   - A few for the jobs of a coordinator, while there are any. Long jobs get at most half of the processors.
//   - One each for the controller, the loader of the metadata, the broker's publishers, and the journal.
//   - num.replica.fetchers for each broker that this one fetches from and each log directory, and two for each connection to another node.
//   - About a dozen for each log directory: flushes, retention, checkpoints, the removal of files, the watchdog. Up to 32 more while
//     it applies metadata. A Close does not wait for those that a hung disk blocks.
//   - One for each destination of the audit log, for each listener that fetches the keys of an identity provider, and for the TLS
//     stores between nodes.
//   - One for automatic balancing while it is on, and one for a run that the console has started.
//   - With tiered storage, a few for the tasks, the backup and the restore, one for each broker that leads partitions of
//     __remote_log_metadata, and one for each running copy, deletion and download.
//   - One for the store of the schemas from its first use, and one for each connection to the registry.
//   - One each for the cleaner, the scrub, and heartbeats.
package node
