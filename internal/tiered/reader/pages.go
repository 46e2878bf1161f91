package reader

import (
	"container/list"
	"sync/atomic"
	"time"

	"gregor/internal/tiered/layout"
)

const (
	// pageSize is the unit of the cache. Page i of a segment has the bytes from i*pageSize on.
	pageSize = layout.BlockSize
	// pageOverhead estimates the bytes of bookkeeping for each page.
	pageOverhead = 256

	// unreadLease is how long a downloaded page is protected from eviction, so that its consumer
	// can read it. Without it, consumers that need more pages than the cache holds would keep
	// evicting each other's pages, and none would be served.
	unreadLease = time.Second
	// aheadLease is how long a page must stay unread before a prefetch may evict it.
	aheadLease = 30 * time.Second
)

// page is the unit of caching: up to pageSize consecutive bytes of a remote segment's records.
type page struct {
	segment *segment
	index   int64
	cost    int64
	loader  *job    // the job that is loading the page; nil once the page is loaded
	data    *buffer // not changed after loading

	// refs counts one reference for the cache, and one for each read that uses data. At zero, the
	// buffer returns to the pool.
	refs    atomic.Int32
	holders int  // number of running jobs that pin the page
	dropped bool // the page was removed from the cache

	in      *pageList // the eviction list that contains the page; nil while loading
	element *list.Element
	leased  time.Time // when the page's protection from eviction began
}

type pageList struct {
	list.List
	bytes int64
}

// pageCache caches the downloaded records of all segments, within a memory limit.
type pageCache struct {
	limit   int64
	used    int64 // bytes of loaded and loading pages, and of download buffers
	buffers *bufferPool

	parked pageList // pages kept longer, for waiting or slow consumers; oldest first
	unread pageList // pages that a consumer is expected to read, oldest lease first
	spent  pageList // pages that may be evicted at any time, least recently used first
}

// pagesOf returns the page range [first, after) that covers the byte range [from, end).
func pagesOf(from, end int64) (first, after int64) {
	return from / pageSize, (end + pageSize - 1) / pageSize
}

func pageBytes(s *segment, index int64) int64 { return min(pageSize, s.Size-index*pageSize) }

func pageCost(s *segment, index int64) int64 {
	capacity, _ := sizeClass(int(pageBytes(s, index)))
	return int64(capacity) + pageOverhead
}

// add reserves an empty page in the cache. The given download job will fill it.
func (c *pageCache) add(s *segment, index int64, loader *job) *page {
	p := &page{segment: s, index: index, cost: pageCost(s, index), loader: loader}
	p.refs.Store(1)
	s.pages[index] = p
	c.used += p.cost
	return p
}

// fill stores the downloaded data in a reserved page, which makes the page readable.
func (c *pageCache) fill(p *page, data *buffer, now time.Time) {
	p.loader = nil
	p.data = data
	c.lease(p, now)
}

// lease marks a loaded page as unread, which protects it from eviction for a short time.
func (c *pageCache) lease(p *page, now time.Time) {
	p.leased = now
	p.moveTo(&c.unread)
}

// spend marks a loaded page as evictable. Until its eviction the page can serve other consumers.
func (c *pageCache) spend(p *page) {
	p.moveTo(&c.spent)
}

// park protects a cached page from eviction for longer than usual, because its consumer is slow or
// waiting. Parked pages may fill at most half of the cache, so that other pages can still be
// loaded. Beyond that limit, park does nothing.
func (c *pageCache) park(p *page, now time.Time) {
	if c.parked.bytes+p.cost <= c.limit/2 {
		p.leased = now
		p.moveTo(&c.parked)
	}
}

// moveTo removes a page from its current eviction list, and appends it to the given list unless
// that is nil.
func (p *page) moveTo(to *pageList) {
	if p.in != nil {
		p.in.Remove(p.element)
		p.in.bytes -= p.cost
	}
	p.in = to
	if to != nil {
		p.element = to.PushBack(p)
		to.bytes += p.cost
	}
}

// drop removes a page from the cache. The data stays valid for reads that still use the page.
func (c *pageCache) drop(p *page) {
	p.moveTo(nil)
	delete(p.segment.pages, p.index)
	p.dropped = true
	c.used -= p.cost
	c.release(p)
}

// release drops one reference to a page. It needs no lock.
func (c *pageCache) release(p *page) {
	if p.refs.Add(-1) == 0 && p.data != nil {
		c.buffers.put(p.data)
	}
}

// makeRoom evicts pages until the given number of bytes fits into the cache, and reports whether it
// succeeded. The lease argument says how long a page that nobody has read yet is protected from
// eviction.
//
// The held argument is the size of the pages that the caller itself has pinned. If nothing else is
// in the cache, makeRoom always succeeds, because a batch must be served even if it is larger than
// the cache.
func (c *pageCache) makeRoom(bytes, held int64, now time.Time, lease time.Duration) bool {
	fits := func() bool { return c.used+bytes <= c.limit || c.used == held }
	c.evict(&c.spent, func(*page) bool { return !fits() })
	c.evict(&c.unread, func(p *page) bool { return !fits() && !p.leased.After(now.Add(-lease)) })
	// As a last resort, evict parked pages, which are kept for slow or waiting consumers. Normally
	// evict only those whose lease has expired. But ignore the lease if the new download can never
	// fit beside the parked pages. Waiting could deadlock, because their consumers may need
	// downloads that are queued behind this one.
	c.evict(&c.parked, func(p *page) bool {
		return !fits() && (c.parked.bytes+bytes+held > c.limit || now.Sub(p.leased) >= aheadLease)
	})
	return fits()
}

// evict drops pages from the front of a list while mustGo returns true. It skips pages that a job
// has pinned.
func (c *pageCache) evict(pages *pageList, mustGo func(*page) bool) {
	for element := pages.Front(); element != nil; {
		p := element.Value.(*page)
		element = element.Next()
		if !mustGo(p) {
			return
		}
		if p.holders > 0 {
			continue
		}
		if pages == &c.unread {
			p.segment.lostUnread = true
		}
		c.drop(p)
	}
}
