// Package tiered measures tiered storage with whole nodes, and prints one table with the goals. A
// goal that is missed fails the run.
//
//	make bench-tiered
//
// The goals are for gregor on SeaweedFS, which shares the processors with the broker and the load.
// The part for S3 of Aiven's plugin is not on Maven Central, so Apache Kafka runs on a directory,
// and beside it gregor on a directory.
//
// The cases measure:
//
//   - producing with and without tiering;
//   - one consumer of remote records, compared with a plain download;
//   - the memory needed to read 100 partitions;
//   - a start with a million remote segments;
//   - how much data a new replica copies.
//
// Each case is a subtest of TestCompare, and the make variable CASES selects them. A new case adds
// its figures and goals to the table.
package tiered
