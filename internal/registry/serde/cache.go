package serde

import (
	"sync"
	"time"

	"gregor/internal/registry/framing"
	"gregor/internal/registry/schema"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

const (
	maxEntries    = 2000
	maxCacheBytes = 2 * schema.MaxTotalBytes // counted in the texts of schemas and errors

	// A schema does not change, but it can be deleted, or be closed to this user.
	schemaLifetime = 5 * time.Minute
	// Binary data often looks like an id. A search must not ask for it at every record.
	failureLifetime = 5 * time.Second
)

// cacheKey has the subject because an id can mean another schema in another context.
type cacheKey struct {
	name    framing.Name
	subject string
}

// entry is a schema, or why there is none.
type entry struct {
	parsed    schema.Parsed
	subject   string
	version   int
	err       error
	sizeBytes int
	expires   time.Time
}

type cache struct {
	mu        sync.Mutex
	entries   *simplelru.LRU[cacheKey, entry]
	sizeBytes int
}

func newCache() *cache {
	c := &cache{}
	c.entries, _ = simplelru.NewLRU(maxEntries, func(_ cacheKey, e entry) { c.sizeBytes -= e.sizeBytes }) // fails only for a size of 0
	return c
}

func (c *cache) get(key cacheKey) (entry, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.entries.Get(key)
	return e, ok && time.Now().Before(e.expires)
}

func (c *cache) put(key cacheKey, e entry) {
	e.expires = time.Now().Add(schemaLifetime)
	if e.err != nil {
		e.expires = time.Now().Add(failureLifetime)
		e.sizeBytes = len(e.err.Error())
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries.Remove(key)
	c.entries.Add(key, e)
	c.sizeBytes += e.sizeBytes
	for c.sizeBytes > maxCacheBytes {
		c.entries.RemoveOldest()
	}
}
