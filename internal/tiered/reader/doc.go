// Package reader serves records that exist only in the remote store.
//
// Downloaded records are cached in memory, in units called pages. A read never blocks. It either
// copies whole batches from the cache, or queues a background job and returns a log.Pending. Jobs
// continue even if no read waits for them. There are two kinds:
//
//   - An open job loads a segment's manifest and indexes. That takes 2 requests to the store.
//   - A download job loads consecutive pages, called a run, with one request. A run has up to 4
//     MiB. While more than 16 partitions are being read, it shrinks to as little as 1 MiB.
//
// Pages, indexes and unsent responses each have a memory limit. A response contains a copy of its
// records, so a client that stops reading keeps no page from being evicted. That client's unsent
// responses can take up 4 MiB, plus 8 further responses of 256 KiB or one batch each.
//
// The reader prefetches 8 times as many bytes as a consumer has read sequentially so far. A single
// consumer may use three quarters of the cache for this. If there are several, they share half of
// the cache.
//
// If the cache is too small for all partitions being read, they take turns. A downloaded page is
// protected from eviction for one second (its lease), so that the consumer can fetch it. If the
// consumer has been too slow for that before, the page is protected for 30 seconds.
//
// Reader.mu guards all state. Store requests, checksums and copying happen outside that lock.
package reader
