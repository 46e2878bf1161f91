// Package lru implements a least-recently-used cache that limits the total size of its values.
package lru

import (
	"math"
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// overheadBytes is the approximate memory that an entry uses in addition to its value.
const overheadBytes = 200

// Cache is a map that evicts its least recently used entries when it exceeds its size limit. It is
// safe for concurrent use.
type Cache[K comparable, V any] struct {
	mu        sync.Mutex
	entries   simplelru.LRUCache[K, sized[V]] // an interface, so that importers do not compile it again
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

// Get returns the cached value for key and whether it was found, and marks the entry as recently
// used.
func (c *Cache[K, V]) Get(key K) (V, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.entries.Get(key)
	return e.value, ok
}

// Add caches a value of the given size, and evicts old entries to make room. A value that is larger
// than the whole cache stays until the next Add.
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
