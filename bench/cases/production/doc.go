// Package production has the cases in the shapes that production has. They test one rule: a request costs as much as what it
// returns or changes, not as much as what the broker holds.
//
//	committed.go     read_committed fetches of old data
//	backlog.go       cold reads beside producers
//	clients.go       producers and consumers of many partitions
//	transactions.go  transactions back to back
//	compression.go   large compressed batches
//	acls.go          requests beside many ACLs
//	partitions.go    Metadata, shutdown and start with many partitions
//	brokers.go       idle clusters
//	newtopic.go      new topics at full load
//	goals.go         their goals, and their table in docs/performance.md
//
// Every case checks its answers. Its connections end with its context.
package production
