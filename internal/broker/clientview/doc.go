// Package clientview shows partitions as the clients of one listener see them, and keeps them encoded for Metadata responses.
//
// What a client sees of a partition depends only on its topic, the brokers, the listener and the version. Topics and brokers are
// immutable, and an image shares those that have not changed. So their addresses tell whether an encoding still holds, and nobody has
// to report a change. Nothing that is kept depends on permissions: the caller checks them for each request.
//
// Where things are:
//
//	partition.go  the leader and the offline replicas of one partition
//	cache.go      the encoded topics
package clientview
