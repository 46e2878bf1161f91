// Package reader serves the records that only the remote tier has.
//
// A read never waits. It copies whole batches out of a cache in memory, or it queues a job and returns a log.Pending. One kind of
// job opens a segment, which loads its manifest and indexes. The other downloads a run of pages of its records. A job goes on whether
// or not somebody waits for it. Consumers that read on get the following runs and segments ahead of time.
//
// Memory is bounded by three budgets: pages, indexes, and responses that are not sent yet. A response never holds a page, so a
// client that does not read cannot keep others from the cache.
//
// Reader.mu guards all state. No request to the store, no check and no copy is made under it.
//
// The reader runs ahead of a consumer by 8 times what that has read in sequence, and by at most three quarters of the cache. Several
// consumers share half of it. Partitions that do not fit take turns: their records are kept for a second, or for 30 s once their consumer
// has come too late. Beyond the cache, a client that does not read can hold 4 MiB, and 8 more responses of 256 KiB or one batch.
//
// A segment takes 2 requests to open, and one for each 4 MiB, or up to four times as many while more than 16 partitions are read.
//
//	reader.go    the options, and the life of a Reader
//	read.go      a read by offset
//	walk.go      steps through the batches of a segment, and checks them
//	aborted.go   the aborted transactions of a read
//	search.go    a search by time
//	copies.go    another copy in the place of a lost one
//	state.go     the epochs and producers with which a follower continues
//	lost.go      whether the store has the records that a follower drops
//	segments.go  the cache of opened segments
//	pages.go     the cache of records
//	jobs.go      what is asked of the store, and in which order
//	queue.go     jobs that wait, with turns by topic
//	open.go      the job that opens a segment
//	download.go  the job that downloads pages
//	retry.go     repeats requests, and remembers failures
//	streams.go   where consumers are
//	ahead.go     read-ahead
//	buffers.go   reuses the memory of pages and responses
//	problems.go  what cannot be read, for the log and the health board
//	stats.go     the counters
package reader
