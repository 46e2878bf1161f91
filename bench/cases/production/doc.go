// Package production contains the cases that resemble production workloads. They test one rule: a
// request costs as much as what it returns or changes, not as much as what the broker holds.
//
// The cases measure read_committed fetches of old data, cold reads while producers write, clients
// of many partitions, back-to-back transactions, large compressed batches, requests with many ACLs,
// idle clusters, and topic creation at full load. With many partitions they also measure Metadata
// requests, shutdown and startup.
//
// The command in bench/cmd runs them. To add a case, return it from [Cases], and add its goal to
// [Goals] and its row to [Page], which describes the table in docs/performance.md.
//
// Every case checks its answers. Its connections end with its context.
//
// Apache Kafka gets load until its compiler threads are idle, except in the cases that measure a
// start. The consumers use fetch sessions and commit offsets, but join no group. A client library
// that visits all its partitions for each fetch would add a delay of its own.
//
// Profiles show where gregor's time goes:
//
//   - A cold read spends half of its time on copying the batch from the kernel to verify it, and 5
//     % on the checksum.
//   - zstd spends two thirds of its time in the library's decoder.
//   - A start spends 62 % of its time on opening files. A shutdown spends half on syncs, and a
//     third on leader epochs and time indexes.
//   - The slowest new topic waits for the sync of the metadata log, which queues behind the
//     producers' data.
package production
