// Package membership decides whether a node may start, and keeps it in its cluster.
//
// Files:
//
//	memory.go, memory_accept.go    gregor-node.json: what a directory remembers of its node
//	metadatacopy.go                gregor-metadata.checkpoint: a broker's copy of the metadata in ZooKeeper
package membership
