package revocation

import (
	lru "container/list"
	"context"
	"errors"
	"sync"
	"time"
)

const (
	// handshakeMaxAge is how long a handshake uses what was fetched without asking again. Java does the same for lists.
	handshakeMaxAge = 30 * time.Second
	// watchMaxAge is the same for connections that are open. They are many, and would otherwise keep a responder busy.
	watchMaxAge = 5 * time.Minute
	// offline stands for a maximum age where nothing may be fetched.
	offline time.Duration = -1
	// retryAfter is how long a failure is remembered if nothing was ever fetched.
	retryAfter = 10 * time.Second
	// slowAfter is how long after the beginning of a fetch others wait for it, if they could use a recent value.
	slowAfter = time.Second
	// slotBytes is about the memory of a slot without its value.
	slotBytes = 1 << 10
)

// cache keeps the last value that was fetched for each key, also when later fetches fail. One caller at a time fetches a key.
// When it is full, it forgets the keys that were used longest ago.
type cache[V any] struct {
	maxBytes  int
	sizeBytes func(V) int

	mu        sync.Mutex
	slots     map[string]*lru.Element // of *slot[V]
	byUse     lru.List                // the latest first
	usedBytes int
}

type slot[V any] struct {
	key       string
	value     *V    // nil before the first success
	err       error // of the last fetch
	fetched   time.Time
	fetching  chan struct{} // closed when the fetch ends; nil without one
	began     time.Time     // of that fetch
	sizeBytes int
}

func newCache[V any](maxBytes int, sizeBytes func(V) int) *cache[V] {
	return &cache[V]{maxBytes: maxBytes, sizeBytes: sizeBytes, slots: map[string]*lru.Element{}}
}

// fetchFunc gets a new value. The one before may be nil.
type fetchFunc[V any] func(ctx context.Context, before *V) (*V, error)

// get returns the last value of a key, if there is one, and the error of the last fetch. It fetches if that was longer ago than maxAge.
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
				return s.value, s.err // recent enough not to wait for a slow server
			}
			slow = time.After(remaining)
		}
		c.await(ctx, s.fetching, slow)
	}
	return nil, ctx.Err()
}

// await releases the lock while it waits.
func (c *cache[V]) await(ctx context.Context, done <-chan struct{}, slow <-chan time.Time) {
	c.mu.Unlock()
	defer c.mu.Lock()
	select {
	case <-done:
	case <-slow:
	case <-ctx.Done():
	}
}

// fetch releases the lock while it fetches.
//
// The caller's deadline does not end the fetch, which has its own limits. A client could otherwise delay its handshake until just
// before the deadline, and the failure would be remembered for everybody. A cancellation ends it, and then nothing is remembered.
func (c *cache[V]) fetch(ctx context.Context, s *slot[V], fetch fetchFunc[V]) {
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

// use returns the slot of a key, which is now the latest.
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

// resize makes room for a slot. Slots that are being fetched stay, so that no second fetch of their keys begins.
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
