// Package clientview describes partitions as the clients of one listener see them, and caches their
// encoding for Metadata responses.
//
// The encoding of a partition depends only on its topic, the brokers, the listener and the protocol
// version. Topics and brokers are immutable, and a new image reuses the objects that have not
// changed. So comparing pointers shows whether a cached encoding is still valid, and the cache
// needs no invalidation. Nothing in the cache depends on permissions, which the caller must check
// for each request.
package clientview
