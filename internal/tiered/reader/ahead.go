package reader

import (
	"time"

	"gregor/internal/tiered"
)

const (
	// aheadFactor is the size of the read-ahead window, as a multiple of the bytes that the
	// consumer has read sequentially. So reading a few records is cheap, and a steady consumer soon
	// reaches the full window.
	aheadFactor = 8
	// maxSegmentsAhead limits the number of segments that read-ahead covers, in case segments are
	// tiny.
	maxSegmentsAhead = 64
)

// runBytes returns the download size for a consumer. streamed is the number of bytes that the
// consumer has read sequentially. The caller holds mu.
func (r *Reader) runBytes(streamed int64) int64 {
	share := min(r.o.CacheBytes/r.streams.active(), aheadFactor*streamed)
	return min(max(share, minRunBytes), maxRunBytes)
}

// readAhead prefetches the data after position, in the segment that is being read and in the
// following segments. Downloads that a consumer is waiting for have priority: while one is queued,
// no prefetch starts. The caller holds mu.
func (r *Reader) readAhead(rd *read, position, streamed int64, now time.Time) {
	window := min(aheadFactor*streamed, r.o.ReadAheadBytes, r.windowShare())
	run := r.runBytes(streamed)
	if window < min(run/2, aheadFactor*streamed) || window <= 0 || r.closed {
		return
	}
	// Prefetch segment manifests and indexes twice as far ahead as records. They take longer to
	// load, because they need two requests in a row.
	openWindow := 2 * window
	described := rd.segment.Segment
	for range maxSegmentsAhead {
		s := r.segments.get(described, now)
		upTo := min(position+window, s.Size)
		if s.contents != nil {
			r.downloadAhead(s, position, upTo, run, now)
		} else if s != rd.segment && !r.openAhead(s, upTo, run, now) {
			return
		}
		window -= upTo - position
		openWindow -= s.Size - position
		position = 0
		var found bool
		described, found = rd.segmentAfter(described)
		if openWindow <= 0 || !found {
			return
		}
	}
}

// windowShare returns how many bytes of the cache one consumer's read-ahead may use. If there are
// several consumers, only half of the cache is divided among them, because each may exceed its
// share by one download. The caller holds mu.
func (r *Reader) windowShare() int64 {
	consumers := r.streams.active()
	if consumers == 1 {
		return r.o.CacheBytes / 4 * 3
	}
	return r.o.CacheBytes / 2 / consumers
}

// segmentAfter returns the remote segment that follows s. It reports false if the following records
// are local or beyond the read's limit.
func (rd *read) segmentAfter(s tiered.Segment) (tiered.Segment, bool) {
	offset := rd.lineage.ValidEnd(s)
	if offset >= min(rd.log.LocalStartOffset(), rd.Limit) {
		return tiered.Segment{}, false
	}
	return rd.view.Find(rd.lineage, offset)
}

// mayRunAhead reports whether a prefetch job may start. The queue must be empty, and one slot must
// stay free for a job that a consumer waits for.
func mayRunAhead(q *queue, running, most int) bool {
	return q.length == 0 && running < most-1
}

// openAhead starts prefetching a segment's manifest and indexes, followed by its first upTo bytes
// of records. It reports whether the manifest and indexes are now being loaded.
func (r *Reader) openAhead(s *segment, upTo, run int64, now time.Time) bool {
	if s.opener != nil {
		return true
	}
	if s.openFailure.current(now) != nil || !mayRunAhead(&r.jobs.opens, r.jobs.opening, 2*r.concurrency()) {
		return false
	}
	j := newJob(s, now)
	j.then = func(now time.Time) { r.downloadAhead(s, 0, upTo, run, now) }
	s.opener = j
	if !r.startOpen(j, now, activePeriod) {
		j.finish()
		return false
	}
	return true
}

// downloadAhead starts read-ahead downloads for the uncached pages in the byte range [from, upTo).
func (r *Reader) downloadAhead(s *segment, from, upTo, run int64, now time.Time) {
	if from >= upTo {
		return
	}
	first, after := pagesOf(from, upTo)
	for i := first; i < after; i++ {
		if s.pages[i] != nil {
			continue
		}
		_, hasFailed := s.pageFailures[i]
		if hasFailed || r.closed || !mayRunAhead(&r.jobs.downloads, r.jobs.downloading, r.concurrency()) {
			return
		}
		j := newJob(s, now)
		j.from = i * pageSize
		j.upTo = j.from + 1
		j.run = run
		j.isAhead = true
		if !r.startDownload(j, now, aheadLease) {
			j.finish()
			return
		}
	}
}
