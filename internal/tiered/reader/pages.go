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
	// pageOverhead is about what the cache needs to keep track of a page.
	pageOverhead = 256

	// unreadLease is how long a downloaded page is kept for its consumer, whoever else waits for room. If more partitions are read
	// than fit into the cache, they take turns. Without the lease they would evict each other's pages, and none would be served.
	unreadLease = time.Second
	// aheadLease is how long a page that nobody has read is safe from read-ahead, for which nobody waits.
	aheadLease = 30 * time.Second
)

// page is a part of the records of a segment.
type page struct {
	segment *segment
	index   int64
	cost    int64
	loader  *job    // the job that will load it; nil once it is loaded
	data    *buffer // not changed after loading

	// refs counts the cache, and the reads that use data. The last of them gives the buffer back.
	refs    atomic.Int32
	holders int  // running jobs that keep it from being evicted
	dropped bool // the cache has forgotten it

	in      *pageList // nil until it is loaded
	element *list.Element
	leased  time.Time // when its lease began
}

type pageList struct {
	list.List
	bytes int64
}

// pageCache keeps the pages of all segments within a limit.
type pageCache struct {
	limit   int64
	used    int64 // by pages, also those that are being loaded, and by the buffers of downloads
	buffers *bufferPool

	parked pageList // pages whose consumers wait for the following ones, or are slow to come back; oldest first
	unread pageList // pages that a consumer is expected to read, oldest lease first
	spent  pageList // other pages, least recently used first
}

// pagesOf returns the pages that have the bytes from one position up to another.
func pagesOf(from, end int64) (first, after int64) {
	return from / pageSize, (end + pageSize - 1) / pageSize
}

func pageBytes(s *segment, index int64) int64 { return min(pageSize, s.Size-index*pageSize) }

func pageCost(s *segment, index int64) int64 {
	capacity, _ := sizeClass(int(pageBytes(s, index)))
	return int64(capacity) + pageOverhead
}

// add enters a page that a job will load.
func (c *pageCache) add(s *segment, index int64, loader *job) *page {
	p := &page{segment: s, index: index, cost: pageCost(s, index), loader: loader}
	p.refs.Store(1)
	s.pages[index] = p
	c.used += p.cost
	return p
}

// fill makes a page readable.
func (c *pageCache) fill(p *page, data *buffer, now time.Time) {
	p.loader = nil
	p.data = data
	c.lease(p, now)
}

// lease keeps a loaded page for a consumer that will read it.
func (c *pageCache) lease(p *page, now time.Time) {
	p.leased = now
	p.moveTo(&c.unread)
}

// spend lets anybody take the room of a loaded page. Until then it serves other consumers.
func (c *pageCache) spend(p *page) {
	p.moveTo(&c.spent)
}

// park keeps a loaded page for longer than a lease, if there is room; otherwise it stays where it is. Parked pages get at most half
// of the cache, so that others can be loaded.
func (c *pageCache) park(p *page, now time.Time) {
	if c.parked.bytes+p.cost <= c.limit/2 {
		p.leased = now
		p.moveTo(&c.parked)
	}
}

// moveTo puts a page at the end of a list, or into none.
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

// drop removes a page from the cache. Reads that use it go on.
func (c *pageCache) drop(p *page) {
	p.moveTo(nil)
	delete(p.segment.pages, p.index)
	p.dropped = true
	c.used -= p.cost
	c.release(p)
}

// release ends a use of a page. It needs no lock.
func (c *pageCache) release(p *page) {
	if p.refs.Add(-1) == 0 && p.data != nil {
		c.buffers.put(p.data)
	}
}

// makeRoom evicts pages until bytes more fit, and reports whether they do. It evicts an unread page only if that was leased at least
// lease ago. held is the cost of the pages that the caller holds itself. If the cache has nothing but these, anything fits: a
// batch must be served even if it is larger than the cache.
func (c *pageCache) makeRoom(bytes, held int64, now time.Time, lease time.Duration) bool {
	fits := func() bool { return c.used+bytes <= c.limit || c.used == held }
	c.evict(&c.spent, func(*page) bool { return !fits() })
	c.evict(&c.unread, func(p *page) bool { return !fits() && !p.leased.After(now.Add(-lease)) })
	// Parked pages wait for jobs that are queued behind this one. So they must go if no wait can make enough room.
	c.evict(&c.parked, func(p *page) bool {
		return !fits() && (c.parked.bytes+bytes+held > c.limit || now.Sub(p.leased) >= aheadLease)
	})
	return fits()
}

// evict drops the first pages of a list as long as mustGo says so. It passes over those that a job holds.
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
