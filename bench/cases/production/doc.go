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
//
// Apache Kafka gets load until its compiler threads are idle, except in the cases that measure a start. The consumers use fetch sessions
// and commit offsets, but join no group. A client library that visits all its partitions for each fetch would add a delay of its own.
//
// Profiles show where gregor's time goes:
//
//   - A cold read spends half of its time on copying the batch from the kernel to verify it, and 5 % on the checksum.
//   - zstd spends two thirds of its time in the library's decoder.
//   - A start spends 62 % of its time on opening files. A shutdown spends half on syncs, and a third on leader epochs and time indexes.
//   - The slowest new topic waits for the sync of the metadata log, which queues behind the producers' data.
package production
