package serde

import (
	"context"
	"sync/atomic"
	"time"

	"gregor/internal/registry/client"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/lru"
	"gregor/internal/registry/schema"
)

const (
	minEntryBytes = 4000 // also the shortest text takes some KB when it is parsed
	ownCacheBytes = 256 << 20

	// A schema does not change, but it can be deleted, or be closed to this user.
	schemaLifetime = 5 * time.Minute
	// Binary data often looks like an id. A search must not ask for it at every record.
	failureLifetime = 5 * time.Second
)

// cacheKey has the subject because an id can mean another schema in another context.
type cacheKey struct {
	owner   uint64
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

// Cache bounds the memory and the parsing of several Serdes together. Each finds only the entries that it has made.
type Cache struct {
	entries *lru.Cache[cacheKey, entry]
	owners  atomic.Uint64
	turn    chan struct{} // held while a schema is parsed
}

// NewCache returns a cache that takes about maxBytes of memory.
func NewCache(maxBytes int) *Cache {
	return &Cache{entries: lru.New[cacheKey, entry](maxBytes), turn: make(chan struct{}, 1)}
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

// takeTurn takes a free turn also after ctx has ended, so that a schema that came late serves the next caller.
func (c *Cache) takeTurn(ctx context.Context) error {
	select {
	case c.turn <- struct{}{}:
		return nil
	default:
	}
	select {
	case c.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (c *Cache) endTurn() { <-c.turn }
