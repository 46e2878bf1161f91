// Package recovery does what no node may decide by itself: `gregor recover`. Each Prepare function only reads, and returns a Plan
// that says what it has found, what it would do and what would be lost. Only Plan.Execute changes anything.
//
// All files are reached through a vfs.FS and all nodes through a dialer, so a simulation can call it. Package rebuild decides what
// the metadata becomes. See docs/recovery.md and docs/decisions/0027-recovery.md.
//
//	plan.go       a plan, and how it is printed
//	prepare.go    the options, and which recovery a node needs
//	sources.go    reading log directories, metadata logs and snapshots
//	export.go     all of that in one file, for another machine
//	shared.go     the readers that gregor migrate to-controllers uses too
//	cluster.go    which cluster the sources belong to
//	peers.go      nodes that still run
//	quorum.go     new metadata on a controller
//	zookeeper.go  new metadata in ZooKeeper
//	oldercopy.go  accepting an older copy of a broker's directory
//	elections.go  leaders for partitions whose replicas are gone; elections_store.go: what the remote store has of them;
//	              elections_trash.go: the transactions that an election aborts
//	setaside.go   removing what was set aside
package recovery
