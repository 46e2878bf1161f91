package reader

import (
	"time"

	"gregor/internal/tiered"
)

const (
	// aheadFactor says how far the reader is ahead of a consumer, in multiples of what that has read in sequence. So a look at a few
	// records costs little, and a consumer that reads on soon has the whole window.
	aheadFactor = 8
	// maxSegmentsAhead bounds the window if segments are tiny.
	maxSegmentsAhead = 64
)

// runBytes returns how much one request downloads for a consumer that has read streamed bytes in sequence. The caller holds mu.
func (r *Reader) runBytes(streamed int64) int64 {
	share := min(r.o.CacheBytes/r.streams.active(), aheadFactor*streamed)
	return min(max(share, minRunBytes), maxRunBytes)
}

// readAhead begins the jobs for the bytes after a position in the segment of a read, and for the following segments. It begins none
// while reads wait for theirs to begin. The caller holds mu.
func (r *Reader) readAhead(rd *read, position, streamed int64, now time.Time) {
	window := min(aheadFactor*streamed, r.o.ReadAheadBytes, r.windowShare())
	run := r.runBytes(streamed)
	if window < min(run/2, aheadFactor*streamed) || window <= 0 || r.closed {
		return
	}
	// Segments are opened twice as far ahead, because that takes two requests, one after the other.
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

// windowShare returns how much of the cache the read-ahead of one consumer may take. It may reach beyond that by one run. Several
// consumers share half of the cache, so that there is room for all of those runs. The caller holds mu.
func (r *Reader) windowShare() int64 {
	consumers := r.streams.active()
	if consumers == 1 {
		return r.o.CacheBytes / 4 * 3
	}
	return r.o.CacheBytes / 2 / consumers
}

// segmentAfter returns the segment from which the consumer will read after s, unless it will read local records then.
func (rd *read) segmentAfter(s tiered.Segment) (tiered.Segment, bool) {
	offset := rd.lineage.ValidEnd(s)
	if offset >= min(rd.log.LocalStartOffset(), rd.Limit) {
		return tiered.Segment{}, false
	}
	return rd.view.Find(rd.lineage, offset)
}

// mayRunAhead reports whether read-ahead may begin a job. It leaves room for one job that a read needs.
func mayRunAhead(q *queue, running, most int) bool {
	return q.length == 0 && running < most-1
}

// openAhead begins to open a segment, after which its first bytes are downloaded. It reports whether the segment is being opened.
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

// downloadAhead begins a run at each missing page from one position up to another.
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
