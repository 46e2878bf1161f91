// Package reader serves records that exist only in the remote store.
//
// A read never blocks. It either copies whole batches from an in-memory cache, or queues a job and
// returns a log.Pending. An open job loads a segment's manifest and indexes. A download job loads a
// run, which is a sequence of cache pages fetched with one request. Jobs continue even if no read
// waits for them.
//
// Three budgets limit memory: for pages, for indexes, and for unsent responses. A response never
// holds a page, so a client that stops reading cannot block the cache. Outside the cache, such a
// client can hold 4 MiB, and 8 more responses of 256 KiB or one batch.
//
// Read-ahead covers 8 times the bytes that a consumer has read sequentially, up to three quarters
// of the cache. Several consumers share half of the cache. If not all partitions fit, they take
// turns: a lease protects a downloaded page from eviction for one second, or for 30 seconds if its
// consumer has already missed a lease.
//
// Opening a segment takes 2 requests. Records take one request per 4 MiB, or up to four times as
// many while more than 16 partitions are being read.
//
// Reader.mu guards all state. Store requests, checksums and copying happen outside that lock.
package reader
