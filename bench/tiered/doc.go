// Package tiered benchmarks tiered storage on complete nodes. It prints one table of results and
// goals, and fails if a goal is missed.
//
//	make bench-tiered
//
// The goals apply to gregor with SeaweedFS as the remote store. SeaweedFS shares the CPUs with the
// broker and the load generator.
//
// Apache Kafka uses Aiven's plugin with a local directory as its remote store, because the plugin's
// S3 module is not on Maven Central. For comparison, gregor is also measured with a directory.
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
