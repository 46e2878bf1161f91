package revocation

import (
	lru "container/list"
	"context"
	"errors"
	"sync"
	"time"
)

const (
	// handshakeMaxAge is how long handshakes use a cached CRL or OCSP response before fetching it
	// again. Java does the same for CRLs.
	handshakeMaxAge = 30 * time.Second
	// watchMaxAge is how long the periodic recheck of open connections uses a cached CRL or OCSP
	// response. It is longer than handshakeMaxAge, because a node with many connections would
	// otherwise keep the OCSP responder busy.
	watchMaxAge = 5 * time.Minute
	// offline, when passed as the maximum age, means to use only the cache and never the network.
	offline time.Duration = -1
	// retryAfter is the minimum time for which a failed fetch is cached.
	retryAfter = 10 * time.Second
	// slowAfter is how long a fetch may run before other callers stop waiting for it, and use a
	// recent cached value instead.
	slowAfter = time.Second
	// slotBytes is the approximate size of a cache slot without its value.
	slotBytes = 1 << 10
)

// cache is an LRU cache that keeps the last successfully fetched value of each key, even if later
// fetches fail. Only one caller at a time fetches a key.
type cache[V any] struct {
	maxBytes  int
	sizeBytes func(V) int

	mu        sync.Mutex
	slots     map[string]*lru.Element // each element holds a *slot[V]
	byUse     lru.List                // most recently used first
	usedBytes int
}

type slot[V any] struct {
	key       string
	value     *V    // nil before the first success
	err       error // error of the last fetch
	fetched   time.Time
	fetching  chan struct{} // closed when the running fetch ends; nil if none runs
	began     time.Time     // start of the running fetch
	sizeBytes int
}

func newCache[V any](maxBytes int, sizeBytes func(V) int) *cache[V] {
	return &cache[V]{maxBytes: maxBytes, sizeBytes: sizeBytes, slots: map[string]*lru.Element{}}
}

// getter is a cache as a field keeps it. Behind this interface, the generic code of the cache is
// not compiled again in every package that uses TLS.
type getter[V any] interface {
	get(ctx context.Context, key string, maxAge time.Duration, fetch fetchFunc[V]) (*V, error)
}

// fetchFunc fetches a new value. before is the cached value, or nil.
type fetchFunc[V any] func(ctx context.Context, before *V) (*V, error)

// get returns the cached value of a key, if any, and the error of the last fetch. It fetches first
// if the last fetch is older than maxAge.
func (c *cache[V]) get(ctx context.Context, key string, maxAge time.Duration, fetch fetchFunc[V]) (*V, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for ctx.Err() == nil {
		s := c.use(key)
		age := time.Since(s.fetched)
		var slow <-chan time.Time
		switch {
		case s.value != nil && age < maxAge, s.err != nil && age < retryAfter:
			return s.value, s.err
		case s.fetching == nil:
			c.fetch(ctx, s, fetch)
			return s.value, s.err
		case s.value != nil && age < 2*watchMaxAge:
			remaining := slowAfter - time.Since(s.began)
			if remaining <= 0 {
				return s.value, s.err // use the recent cached value instead of waiting for a slow server
			}
			slow = time.After(remaining)
		}
		c.await(ctx, s.fetching, slow)
	}
	return nil, ctx.Err()
}

// await waits for either channel, or until ctx ends. The caller holds c.mu, which is released
// during the wait.
func (c *cache[V]) await(ctx context.Context, done <-chan struct{}, slow <-chan time.Time) {
	c.mu.Unlock()
	defer c.mu.Lock()
	select {
	case <-done:
	case <-slow:
	case <-ctx.Done():
	}
}

// fetch fetches the value of a slot. The caller holds c.mu, which is released during the fetch.
func (c *cache[V]) fetch(ctx context.Context, s *slot[V], fetch fetchFunc[V]) {
	// Ignore the caller's deadline; the fetch has its own timeouts. Otherwise a client could delay
	// its handshake until just before the deadline, and the resulting failure would be cached for
	// all clients. Cancellation does abort the fetch, but then nothing is cached.
	detached, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	stop := context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.Canceled) {
			cancel()
		}
	})
	defer stop()

	s.fetching, s.began = make(chan struct{}), time.Now()
	before := s.value
	c.mu.Unlock()
	value, err := fetch(detached, before)
	c.mu.Lock()
	close(s.fetching)
	s.fetching = nil
	if detached.Err() != nil {
		return
	}
	s.err, s.fetched = err, time.Now()
	if err == nil {
		s.value = value
		c.resize(s, slotBytes+len(s.key)+c.sizeBytes(*value))
	}
}

// use returns the slot of a key, creating it if necessary, and marks it as most recently used.
func (c *cache[V]) use(key string) *slot[V] {
	if element := c.slots[key]; element != nil {
		c.byUse.MoveToFront(element)
		return element.Value.(*slot[V])
	}
	s := &slot[V]{key: key}
	c.slots[key] = c.byUse.PushFront(s)
	c.resize(s, slotBytes+len(key))
	return s
}

// resize sets the size of a slot, and evicts the least recently used slots if the cache is too
// large. Slots with a running fetch are kept, so that no second fetch of their keys can start.
func (c *cache[V]) resize(s *slot[V], sizeBytes int) {
	c.usedBytes += sizeBytes - s.sizeBytes
	s.sizeBytes = sizeBytes
	for element := c.byUse.Back(); element != nil && c.usedBytes > c.maxBytes; {
		oldest, next := element.Value.(*slot[V]), element.Prev()
		if oldest != s && oldest.fetching == nil {
			c.byUse.Remove(element)
			delete(c.slots, oldest.key)
			c.usedBytes -= oldest.sizeBytes
		}
		element = next
	}
}
