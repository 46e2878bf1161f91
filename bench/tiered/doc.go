// Package tiered measures tiered storage with whole nodes, and prints one table with the goals. A goal that is missed fails the run.
//
//	make bench-tiered
//
// The goals are for gregor on SeaweedFS, which shares the processors with the broker and the load. The part for S3 of Aiven's plugin is
// not on Maven Central, so Apache Kafka runs on a directory, and beside it gregor on a directory.
//
//	setup_test.go     brokers, stores and topics
//	table_test.go     the figures and their goals
//	produce_test.go   producing with tiering and without
//	read_test.go      one consumer beside a plain download; the memory for 100 partitions
//	segments_test.go  a start with a million remote segments
//	replace_test.go   what a new replica copies
package tiered
