// Package objstore stores objects under keys. It knows nothing of Kafka. Package s3 has the store for S3, and package storetest the
// test that every store passes.
//
//	store.go            the interface, and its errors
//	check.go            the checks of keys, ranges and bodies that all stores share
//	short_lived.go      marks writes that should not get a cheap storage class
//	directory.go        a directory as a store: its root, and calls that may hang
//	directory_read.go   reading and listing files
//	directory_write.go  writing and deleting files
//	memory.go           a store in memory, for tests
//	memory_faults.go    its faults, its latency and its counts
package objstore
