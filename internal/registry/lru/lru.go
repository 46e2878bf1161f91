// Package lru is a cache that is bounded by bytes.
package lru

import (
	"math"
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// overheadBytes is the approximate memory that an entry uses in addition to its value.
const overheadBytes = 200

// Cache drops the entries that were least recently used. It is safe for concurrent use.
type Cache[K comparable, V any] struct {
	mu        sync.Mutex
	entries   *simplelru.LRU[K, sized[V]]
	freeBytes int
}

type sized[V any] struct {
	value V
	bytes int
}

// New returns an empty cache.
func New[K comparable, V any](maxBytes int) *Cache[K, V] {
	c := &Cache[K, V]{freeBytes: maxBytes}
	// NewLRU fails only for a size below 1.
	c.entries, _ = simplelru.NewLRU(math.MaxInt, func(_ K, e sized[V]) { c.freeBytes += e.bytes })
	return c
}

// Get returns the value of a key.
func (c *Cache[K, V]) Get(key K) (V, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.entries.Get(key)
	return e.value, ok
}

// Add sets the value of a key. A value that is larger than the cache stays until the next Add.
func (c *Cache[K, V]) Add(key K, value V, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	bytes += overheadBytes
	c.entries.Remove(key)
	for c.freeBytes < bytes && c.entries.Len() > 0 {
		c.entries.RemoveOldest()
	}
	c.freeBytes -= bytes
	c.entries.Add(key, sized[V]{value, bytes})
}
