// Package nodes simulates clusters of whole nodes, and an operator who makes mistakes.
//
// What runs is node.Start, from the text of a properties file on, and the ZooKeeper server. The network and the disks are in
// memory, and the clock is that of testing/synctest. A seed chooses a layout and one or two mistakes. Clients write all the time.
// After each mistake the operator undoes it, or follows the advice that a node has printed. These things must hold:
//
//   - Each acknowledged record is readable at its offset, unless the operator or a power failure has destroyed its last copy.
//   - No epoch of a partition or of the metadata log has two leaders, all nodes serve one cluster id, and no producer id repeats.
//   - A node for which the operator has made no mistake does not exit. A start that is refused changes no data.
//   - The cluster serves again: all nodes run, all replicas are in sync, all controllers vote, and it takes topics and records.
//
// A seed that fails prints its history, which has the steps of the operator and the log lines of all nodes.
//
//	go test ./test/sim/nodes -run 'TestSeeds$' -nodes.seeds=2000 -nodes.processes=2 -nodes.mistakes=lost-voters
//	go test ./test/sim/nodes -run 'TestSeeds$' -nodes.seed=17 -nodes.exact -nodes.trace -nodes.debug -v
//
// # Replay
//
// The seed decides the operator's steps, the delays of the network, what a power failure leaves, and all ids. But Go's runtime
// chooses by itself among ready channels, orders maps at random, and preempts goroutines. So two runs of a seed tell the same
// story with other details, and a failure that needs a certain order takes several tries (-nodes.tries). With -nodes.exact, as in
// make sim, the test builds itself with a runtime whose choices depend only on the world, and a seed repeats line by line. The
// exception is code that depends on the order of a large map with pointers as keys.
//
// # What is not simulated
//
// A disk takes no time. A process cannot be paused, only its connections. Sockets need no file descriptors. There are no TLS,
// logins, groups or transactions, and no nodes of other versions.
//
// The operator leaves out a few combinations against which no node can guard. Each has a comment where it is left out. The main
// one is a voter that is restored from a backup and elects a leader with one that is behind, while the third is down.
//
// # Files
//
//	world.go              a run, and how the operator waits and fails
//	layouts.go            the shapes of clusters, their settings, and their first start
//	machine.go            a computer with its disk, clock and properties file
//	process.go            one run of a server
//	network.go, conn.go   TCP in memory
//	disk.go, files.go     the disk as a process sees it, and as the operator does
//	history.go            what has happened
//	client.go             requests; producer.go: the writers
//	ledger.go             what was acknowledged, and which of it has lost its last copy
//	checks.go             what must hold
//	operator.go           the operator's ordinary steps; voters.go: those for the quorum
//	mistakes.go           the table of mistakes; mistakes_*.go: one function for each
//	advice.go, tools.go   following what the nodes advise, with gregor recover
//
// To add a mistake, write a function that makes it and then takes the way out, and give it a row in mistakes.go. Wrap each step
// that may take a copy of a record in destroy, and blame the nodes that may refuse to start.
package nodes
