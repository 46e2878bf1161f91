package reader

import (
	"context"
	"errors"
	"time"

	"gregor/internal/storage/objstore"
)

// These constants bound the size of one download, unless a batch or a chunk is larger. Downloads
// are large because stores charge per request.
const (
	minRunBytes = 1 << 20
	maxRunBytes = 4 << 20
)

// download is one running request to the remote store, which loads part of a segment into the
// cache.
type download struct {
	job      *job
	contents *contents
	// The download still has to read the cache pages from d.next up to, but not including, d.after.
	// If a page is already cached, its downloaded bytes are discarded.
	next, after int64
	loads       map[int64]*page
	held        []*page // pages that must not be evicted until the download ends
}

// startNeededDownload begins a download that a read needs, if there is memory for it. The caller
// holds mu.
func (r *Reader) startNeededDownload(j *job, now time.Time) bool {
	lease := aheadLease
	if j.isWanted(now) {
		lease = unreadLease
	}
	return r.startDownload(j, now, lease)
}

// startDownload starts a download if it can make enough room in the cache. It returns true if the
// download was started, or is no longer needed. To make room it may evict pages that nobody has
// read yet, but only if they are older than the given duration.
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
		err := retry(r.ctx, timeoutFor(1, step), func(ctx context.Context, progress func()) error { return r.load(ctx, d, progress) })
		r.endDownload(d, err)
	})
	return true
}

// runOf chooses which pages of a remote segment the job downloads into the cache. It returns them
// as the range [first, after). The range covers all uncached pages that the read needs. It then
// extends over further uncached pages as read-ahead, up to a total of about j.run bytes.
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
	// Chunks can only be downloaded whole. End at a chunk boundary, so that the next download does
	// not fetch the same chunk again.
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

// load downloads the remaining pages of d into the cache. Each page is readable as soon as it has
// arrived.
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

// arrived stores downloaded bytes in page p. If p is nil, the page was already cached, and the
// bytes are discarded.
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
	// A fetch that also finds local records is answered without waiting for this download. So only
	// the consumer's next fetch reads the pages. If pages of this segment have been evicted unread
	// before, keep these longer. Otherwise a consumer that fetches rarely might never get its
	// remote records.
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

// noteFailedDownload records err as the failure of the first page that the download did not load.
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
	err = withNextReadable(err, d.contents.offsetAfter(s.Segment, damageEnd))
	s.pageFailures[d.next] = s.pageFailures[d.next].again(err, now)
}
