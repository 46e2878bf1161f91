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

	element *list.Element // in unread or spent, once it is loaded
	isSpent bool
	leased  time.Time // when its lease began
}

// pageCache keeps the pages of all segments within a limit.
type pageCache struct {
	limit   int64
	used    int64 // by pages, also those that are being loaded, and by the buffers of downloads
	buffers *bufferPool

	unread list.List // pages that a consumer is expected to read, oldest lease first
	spent  list.List // other pages, least recently used first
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
	c.unlist(p)
	p.isSpent = false
	p.leased = now
	p.element = c.unread.PushBack(p)
}

// spend lets anybody take the room of a loaded page. Until then it serves other consumers.
func (c *pageCache) spend(p *page) {
	if p.dropped {
		return
	}
	c.unlist(p)
	p.isSpent = true
	p.element = c.spent.PushBack(p)
}

func (c *pageCache) unlist(p *page) {
	switch {
	case p.element == nil:
	case p.isSpent:
		c.spent.Remove(p.element)
	default:
		c.unread.Remove(p.element)
	}
	p.element = nil
}

// drop removes a page from the cache. Reads that use it go on.
func (c *pageCache) drop(p *page) {
	c.unlist(p)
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

// makeRoom evicts pages until bytes more fit, and reports whether they do. It evicts an unread page only if its lease began at or
// before a time. held is the cost of the pages that the caller holds itself. If the cache has nothing but these, anything fits: a
// batch must be served even if it is larger than the cache.
func (c *pageCache) makeRoom(bytes, held int64, leasedBy time.Time) bool {
	fits := func() bool { return c.used+bytes <= c.limit || c.used == held }
	for _, pages := range []*list.List{&c.spent, &c.unread} {
		for element := pages.Front(); element != nil && !fits(); {
			p := element.Value.(*page)
			element = element.Next()
			if !p.isSpent && p.leased.After(leasedBy) {
				break
			}
			if p.holders == 0 {
				c.drop(p)
			}
		}
	}
	return fits()
}
