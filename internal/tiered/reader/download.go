package reader

import (
	"context"
	"errors"
	"time"

	"gregor/internal/storage/objstore"
)

// The bytes that one request downloads, unless a batch or a chunk is larger. Stores charge by the request.
const (
	minRunBytes = 1 << 20
	maxRunBytes = 4 << 20
)

// download is a running job that loads pages with one request.
type download struct {
	job      *job
	contents *contents
	// The pages from next up to after remain to be read. Those that the cache had already are passed over.
	next, after int64
	loads       map[int64]*page
	held        []*page // those that it loads, and those that a read needs together with them
}

// startNeededDownload begins a download that a read needs, if there is memory for it. The caller holds mu.
func (r *Reader) startNeededDownload(j *job, now time.Time) bool {
	lease := aheadLease
	if j.isWanted(now) {
		lease = unreadLease
	}
	return r.startDownload(j, now, lease)
}

// startDownload begins a download, if there is memory for it without the unread pages that are younger than lease. It also reports
// true if the job has become needless.
func (r *Reader) startDownload(j *job, now time.Time, lease time.Duration) bool {
	s := j.segment
	first, after := r.runOf(j)
	if first >= after {
		j.finish()
		return true
	}
	d := &download{job: j, contents: s.contents, next: first, after: after}
	bytes := d.contents.BufferBytes()
	var heldBytes int64
	for i, end := j.from/pageSize, max(after, (j.upTo-1)/pageSize+1); i < end; i++ {
		p := s.pages[i]
		if p == nil {
			bytes += pageCost(s, i)
			continue
		}
		p.holders++
		d.held = append(d.held, p)
		heldBytes += p.cost
	}
	if !r.pages.makeRoom(bytes, heldBytes, now, lease) {
		for _, p := range d.held {
			p.holders--
		}
		return false
	}

	for _, p := range d.held {
		if p.loader == nil {
			r.pages.lease(p, now)
		}
	}
	d.loads = make(map[int64]*page, after-first)
	for i := first; i < after; i++ {
		if s.pages[i] == nil {
			p := r.pages.add(s, i, j)
			p.holders++
			d.loads[i] = p
			d.held = append(d.held, p)
		}
	}
	r.pages.used += d.contents.BufferBytes()
	r.jobs.downloading++
	j.leaveQueue()
	r.running.Go(func() {
		step := max(pageSize, d.contents.ChunkSize())
		err := retry(r.ctx, patienceFor(1, step), func(ctx context.Context, progress func()) error { return r.load(ctx, d, progress) })
		r.endDownload(d, err)
	})
	return true
}

// runOf returns the pages that a job reads: from the first to the last that it needs and the cache lacks, and then those that the
// cache lacks up to the size of its run.
func (r *Reader) runOf(j *job) (first, after int64) {
	s := j.segment
	if s.contents == nil {
		return 0, 0
	}
	first, after = pagesOf(j.from, j.upTo)
	for first < after && s.pages[first] != nil {
		first++
	}
	for first < after && s.pages[after-1] != nil {
		after--
	}
	if first == after {
		return 0, 0
	}
	// A chunk is downloaded whole in any case. The run ends with one, so that the next run need not download it again.
	chunk := s.contents.ChunkSize()
	end := max(first*pageSize+j.run, j.upTo)
	end = (end + chunk - 1) / chunk * chunk
	end = min(end, first*pageSize+r.o.CacheBytes/4)
	limit := end / pageSize
	if end >= s.Size {
		_, limit = pagesOf(0, s.Size)
	}
	for after < limit && s.pages[after] == nil {
		after++
	}
	return first, after
}

// load reads the remaining pages of a download. Each can be read from the cache as soon as it has arrived.
func (r *Reader) load(ctx context.Context, d *download, progress func()) error {
	s := d.job.segment
	records, err := d.contents.Records(ctx, d.next*pageSize, min(d.after*pageSize, s.Size))
	if err != nil {
		return err
	}
	defer records.Close()
	for ; d.next < d.after; d.next++ {
		data := r.buffers.get(int(pageBytes(s, d.next)))
		if _, err := records.Fill(data.bytes); err != nil {
			r.buffers.put(data)
			return err
		}
		progress()
		r.arrived(d.loads[d.next], data)
	}
	return nil
}

// arrived takes the bytes of a page; p is nil if the cache has them already.
func (r *Reader) arrived(p *page, data *buffer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counters.downloadedBytes += int64(len(data.bytes))
	if p == nil {
		r.buffers.put(data)
		return
	}
	delete(p.segment.pageFailures, p.index)
	r.pages.fill(p, data, time.Now())
}

func (r *Reader) endDownload(d *download, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	s := d.job.segment
	// A consumer that gets local records with each fetch never waits for a download. If it fetches rarely, a lease would end each time
	// before it is back.
	isForSlowConsumer := s.lostUnread && !d.job.isAhead && d.job.waiters.Load() == 0
	for _, p := range d.held {
		p.holders--
		switch {
		case p.dropped:
		case p.loader == d.job:
			r.pages.drop(p)
		case p.in == &r.pages.unread:
			r.pages.lease(p, now)
			if isForSlowConsumer {
				r.pages.park(p, now)
			}
		}
	}
	if err != nil {
		r.noteFailedDownload(d, err, now)
	}
	r.pages.used -= d.contents.BufferBytes()
	r.jobs.downloading--
	r.counters.downloadTimes.Add(now.Sub(d.job.made))
	s.leased = now
	d.job.finish()
	r.dispatch(now)
}

// noteFailedDownload blames the first page that the download should have loaded and has not.
func (r *Reader) noteFailedDownload(d *download, err error, now time.Time) {
	s := d.job.segment
	for d.loads[d.next] == nil {
		d.next++
	}
	if s.pageFailures == nil {
		s.pageFailures = map[int64]failure{}
	}
	chunk := d.contents.ChunkSize()
	damageEnd := ((d.next+1)*pageSize + chunk - 1) / chunk * chunk
	if errors.Is(err, objstore.ErrNotFound) {
		damageEnd = s.Size
	}
	err = withWayOut(err, d.contents.offsetAfter(s.Segment, damageEnd))
	s.pageFailures[d.next] = s.pageFailures[d.next].again(err, now)
}
