package serde

import (
	"sync/atomic"
	"time"

	"gregor/internal/base/turn"
	"gregor/internal/registry/client"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/lru"
	"gregor/internal/registry/schema"
)

const (
	minEntryBytes = 4000 // even the shortest schema uses a few KB once it is parsed
	ownCacheBytes = 256 << 20

	// schemaLifetime is how long a schema is cached. Schemas never change, but a schema can be
	// deleted, or the user can lose the permission to read it.
	schemaLifetime = 5 * time.Minute
	// failureLifetime is how long a failed lookup is cached. Records without a schema often start
	// with bytes that look like a schema id. Scanning a topic must not query the registry for each
	// of them.
	failureLifetime = 5 * time.Second
)

// cacheKey identifies a cached schema. It includes the subject, because the same id can mean
// different schemas in different contexts.
type cacheKey struct {
	owner   uint64
	name    framing.Name
	subject string
}

// entry is a cached schema, or the error from fetching or parsing it.
type entry struct {
	parsed    schema.Parsed
	subject   string
	version   int
	err       error
	sizeBytes int
	expires   time.Time
}

// Cache is a schema cache that several Serdes share, so that they have one memory limit and parse
// one schema at a time. Each Serde sees only its own entries.
type Cache struct {
	entries *lru.Cache[cacheKey, entry]
	owners  atomic.Uint64
	parsing turn.Mutex // held while a schema is parsed
}

// NewCache returns a cache that takes about maxBytes of memory.
func NewCache(maxBytes int) *Cache {
	return &Cache{entries: lru.New[cacheKey, entry](maxBytes)}
}

// NewSerde returns a Serde that uses this cache.
func (c *Cache) NewSerde(registry *client.Client) *Serde {
	return &Serde{client: registry, cache: c, owner: c.owners.Add(1)}
}

func (c *Cache) get(key cacheKey) (entry, bool) {
	e, ok := c.entries.Get(key)
	return e, ok && time.Now().Before(e.expires)
}

func (c *Cache) put(key cacheKey, e entry) {
	e.expires = time.Now().Add(schemaLifetime)
	if e.err != nil {
		e.expires = time.Now().Add(failureLifetime)
		e.sizeBytes = len(e.err.Error())
	}
	c.entries.Add(key, e, max(e.sizeBytes, minEntryBytes))
}
