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
//	dirs.go          wiring of the log directories
//	set_aside.go     the search for set-aside data in them
//	replicas.go      wiring of the replica manager
//	coordinators.go  wiring of the coordinators of groups, transactions and share groups
//	broker.go        wiring of the broker's server, its registration and its monitoring
//	audit.go         wiring of the audit log
//	balancer.go      wiring of automatic balancing
//	tiered.go        wiring of tiered storage; tiered_links.go: between it and the replicas; tiered_metrics.go: its figures
//	tiered_backup.go  wiring of the backup in the remote tier, and of a restore from it
//	registry.go      wiring of the store of the schema registry; registry_port.go: of its port; registry_validation.go: of validation
//	publishers.go    which parts follow the metadata, and in which order
//	problems.go      which parts say what is wrong with them
//	hooks.go, embedded.go  for a cluster inside a Go program
package node
