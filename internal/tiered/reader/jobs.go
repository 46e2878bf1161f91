package reader

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"gregor/internal/storage/log"
)

const (
	// maxQueued limits the length of each job queue. A read that finds the queue full is retried
	// after retryInterval.
	maxQueued = 4096
	// retryInterval is how often queued jobs check again for free memory. Cached pages may have
	// become evictable in the meantime.
	retryInterval = 100 * time.Millisecond
	// wantedFor is how long a download still counts as needed after a read last asked for it.
	// During that time the consumer is expected to fetch again, even if no fetch is waiting right
	// now.
	wantedFor = unreadLease / 2
)

// job is a download from the remote store. It either opens a segment, by fetching its manifest and
// indexes, or fetches some of its records. It implements log.Pending, so that reads can wait for
// it.
type job struct {
	segment *segment
	done    context.Context // ends when the job has ended or was dropped
	end     context.CancelFunc
	waiters atomic.Int32
	asked   time.Time // when a read last requested the job
	made    time.Time

	// A download must load the byte range [from, upTo). If the cache has room, it loads more. The
	// run field is its preferred total size in bytes.
	from, upTo, run int64
	isAhead         bool // true for a prefetch that no read has requested
	// The then callback, if set, runs with Reader.mu held after the segment has been opened.
	then func(now time.Time)
	// keeps lists other segments that the waiting reads also need. They stay in the cache until the
	// job ends.
	keeps []*segment
}

func newJob(s *segment, now time.Time) *job {
	j := &job{segment: s, asked: now, made: now}
	j.done, j.end = context.WithCancel(context.Background())
	s.jobs++
	return j
}

// Notify implements log.Pending.
func (j *job) Notify(ready func()) (stop func() bool) {
	j.waiters.Add(1)
	cancel := context.AfterFunc(j.done, ready)
	return func() bool {
		inTime := cancel()
		if inTime {
			j.waiters.Add(-1)
		}
		return inTime
	}
}

func (j *job) isWanted(now time.Time) bool {
	return j.waiters.Load() > 0 || now.Sub(j.asked) < wantedFor
}

// finish ends a completed or dropped job, and wakes its waiters.
func (j *job) finish() {
	s := j.segment
	s.jobs--
	for _, kept := range j.keeps {
		kept.jobs--
	}
	if s.opener == j {
		s.opener = nil
	}
	j.leaveQueue()
	j.end()
}

func (j *job) leaveQueue() {
	first := j.from / pageSize
	if j.segment.queued[first] == j {
		delete(j.segment.queued, first)
	}
}

// delay is a log.Pending that becomes ready after a fixed time.
type delay time.Duration

// Notify implements log.Pending.
func (d delay) Notify(ready func()) (stop func() bool) {
	return time.AfterFunc(time.Duration(d), ready).Stop
}

// jobs tracks the queued and running jobs of a Reader. Only jobs that a read needs are queued.
// Read-ahead jobs start immediately or not at all.
type jobs struct {
	opens, downloads     queue
	opening, downloading int // numbers of running jobs
	// openingBytes estimates the memory needed by the segments that are being opened.
	openingBytes int64
	timer        *time.Timer // schedules the next dispatch; nil if no job waits for memory
}

// needOpen schedules the opening of the remote segment s, and returns a Pending to wait on. The
// keep argument may name a second segment, which then stays cached until s is open. The caller
// holds mu.
func (r *Reader) needOpen(s, keep *segment, now time.Time, then func(now time.Time)) (log.Pending, error) {
	if r.closed {
		return nil, ErrClosed
	}
	if err := s.openFailure.current(now); err != nil {
		return nil, err
	}
	j := s.opener
	if j == nil {
		if r.jobs.opens.length >= maxQueued {
			return delay(retryInterval), nil
		}
		j = newJob(s, now)
		s.opener = j
		r.jobs.opens.push(j)
	}
	j.asked = now
	if then != nil {
		j.then = then
	}
	if keep != nil && !slices.Contains(j.keeps, keep) {
		keep.jobs++
		j.keeps = append(j.keeps, keep)
	}
	r.dispatch(now)
	return j, nil
}

// needBytes schedules a download of the byte range [from, upTo) of a remote segment, and returns a
// Pending to wait on. The run argument is the preferred size of the download, which may exceed the
// range. The caller holds mu.
func (r *Reader) needBytes(s *segment, from, upTo, run int64, now time.Time) (log.Pending, error) {
	if r.closed {
		return nil, ErrClosed
	}
	first, after := pagesOf(from, upTo)
	for i := first; i < after; i++ {
		p := s.pages[i]
		if p != nil && p.loader != nil {
			return p.loader, nil
		}
		if err := s.pageFailures[i].current(now); p == nil && err != nil {
			return nil, err
		}
	}
	// The read must wait for a download. Some pages of its byte range may be cached already, but
	// they are useless without the rest. Allow their eviction until the download starts. Otherwise
	// incomplete batches of many partitions could fill the cache.
	//
	// Keep the pages longer if the segment is stored in chunks larger than a page, because
	// downloading one page again would cost a whole chunk.
	for i := first; i < after; i++ {
		p := s.pages[i]
		if p == nil {
			continue
		}
		r.pages.spend(p)
		if s.contents.ChunkSize() > pageSize {
			r.pages.park(p, now)
		}
	}

	j := s.queued[first]
	if j == nil {
		if r.jobs.downloads.length >= maxQueued {
			return delay(retryInterval), nil
		}
		if s.queued == nil {
			s.queued = map[int64]*job{}
		}
		j = newJob(s, now)
		j.from = from
		s.queued[first] = j
		r.jobs.downloads.push(j)
	}
	j.asked = now
	j.upTo = max(j.upTo, upTo)
	j.run = max(j.run, run)
	r.dispatch(now)
	return j, nil
}

// dispatch starts the queued requests to the remote store in order, as far as the limits on
// concurrency and memory allow.
//
// A job runs even if no fetch waits for it any more, because the consumer will probably fetch
// again. But such a job is dropped if it would have to wait for memory, or evict pages that nobody
// has read yet.
func (r *Reader) dispatch(now time.Time) {
	if r.closed {
		return
	}
	r.sweepLater()
	most := r.concurrency()
	opensWait := r.startQueued(&r.jobs.opens, now, func() bool { return r.jobs.opening < 2*most }, r.startNeededOpen)
	downloadsWait := r.startQueued(&r.jobs.downloads, now, func() bool { return r.jobs.downloading < most }, r.startNeededDownload)
	if (opensWait || downloadsWait) && r.jobs.timer == nil {
		r.jobs.timer = time.AfterFunc(retryInterval, func() {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.jobs.timer = nil
			r.dispatch(time.Now())
		})
	}
}

// startQueued starts jobs from q while mayRun allows it, and reports whether a job is waiting for
// memory.
func (r *Reader) startQueued(q *queue, now time.Time, mayRun func() bool, start func(*job, time.Time) bool) bool {
	for q.length > 0 && mayRun() {
		j := q.first()
		if !start(j, now) {
			if j.isWanted(now) {
				return true
			}
			j.finish()
		}
		q.pop()
	}
	return false
}

func (r *Reader) dropQueuedJobs() {
	for _, q := range []*queue{&r.jobs.opens, &r.jobs.downloads} {
		for q.length > 0 {
			q.first().finish()
			q.pop()
		}
	}
	if r.jobs.timer != nil {
		r.jobs.timer.Stop()
	}
}
