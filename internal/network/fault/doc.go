// Package fault stands between the nodes of a cluster in one process and their sockets and files, and makes these fail
// when a test asks for it. The nodes run the same code as in a process of their own.
//
// A [Network] has a [Machine] for each node. A [Process] is one run of a node on its machine: the node gets its methods as
// hooks. The caller kills each process after its node has stopped, and then closes the network.
//
//	network.go   machines, and which of them are cut off
//	process.go   the listeners and connections of a node, and their end
//	rules.go     which requests and responses are dropped or delayed
//	relay.go     applies the rules to the connection of a client
//	disk.go      a disk that is full, or whose process was killed
package fault
