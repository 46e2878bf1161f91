// Package rebuild decides what the metadata of a cluster is after a recovery: from copies of the metadata, and from what log
// directories hold and remember. It reads no file and no clock. It also describes what it has found, changed and lost.
//
//	evidence.go      the input: directories, their replicas, and copies of the metadata
//	loader.go        a copy from a snapshot and batches
//	choose.go        which copy is the history that the nodes have seen
//	rebuild.go       the result
//	topics.go        topics, partitions and replicas that only directories know
//	tiered.go        topics whose logs have had tiered storage
//	trash.go         topics in the trash
//	transactions.go  logs that may have missed markers
//	cleanup.go       stops retention and compaction where the settings may be outdated
//	margins.go       how far offsets, epochs and producer ids jump
//	losses.go        what the result lacks
//	words.go         lists, counts and times in sentences
package rebuild
