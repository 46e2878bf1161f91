package serde

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"gregor/internal/registry/client"
	"gregor/internal/registry/formats"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/schema"
)

// ErrNoSchema says that a key or value names no schema.
var ErrNoSchema = errors.New("it does not begin with the id of a schema (unknown magic byte), and no header names one")

// Serde is safe for concurrent use. It keeps what its client was allowed to read, so users with different rights must not share one.
type Serde struct {
	client *client.Client
	cache  *Cache
	owner  uint64 // of its entries in the cache, which outlast it and so must not refer to its login
}

// New returns a Serde with a cache of its own.
func New(c *client.Client) *Serde { return NewCache(ownCacheBytes).NewSerde(c) }

// Header has the fields of a record's header in Kafka's clients.
type Header = struct {
	Key   string
	Value []byte
}

// Part is the key or the value of a record.
type Part struct {
	Subject string // helps to find the context of an id
	Data    []byte
	Header  []byte // the value of the header that names the schema, or nil
}

// Key returns the key of a record as a Part.
func Key[H ~Header](topic string, key []byte, headers []H) Part {
	return Part{topic + "-key", key, lastHeader(headers, framing.KeyHeader)}
}

// Value returns the value of a record as a Part.
func Value[H ~Header](topic string, value []byte, headers []H) Part {
	return Part{topic + "-value", value, lastHeader(headers, framing.ValueHeader)}
}

func lastHeader[H ~Header](headers []H, key string) (value []byte) {
	for _, h := range headers {
		if Header(h).Key == key {
			value = Header(h).Value
		}
	}
	return value
}

// Decoded is a key or value as one line of JSON.
type Decoded struct {
	JSON []byte
	Type schema.Type
	Name framing.Name // as the record has it
	// Subject and Version are one place of the schema, if the registry names one.
	Subject string
	Version int
}

// Decode returns ErrNoSchema for null, and for data without an id. For an unknown id, client.IsNotFound is true of the error.
func (s *Serde) Decode(ctx context.Context, p Part) (Decoded, error) {
	framed := p.Data
	if p.Header != nil {
		framed = p.Header
	}
	name, rest, ok := framing.Cut(framed)
	if !ok || p.Data == nil || name.ID < 0 {
		return Decoded{}, ErrNoSchema
	}
	found := s.find(ctx, cacheKey{s.owner, name, p.Subject})
	if found.err != nil {
		return Decoded{Name: name}, fmt.Errorf("schema %v: %w", name, found.err)
	}
	json, err := decode(found.parsed, p, rest)
	if err != nil {
		err = fmt.Errorf("the data does not fit schema %v: %w", name, err)
	}
	return Decoded{json, found.parsed.Type(), name, found.subject, found.version}, err
}

// decode gets the rest of the data or of the header, after the name.
func decode(parsed schema.Parsed, p Part, rest []byte) (json []byte, err error) {
	var indexes []int
	if parsed.Type() == schema.Protobuf {
		indexes, rest, err = framing.CutIndexes(rest)
		if err != nil {
			return nil, err
		}
	}
	if p.Header != nil {
		rest = p.Data
	}
	return parsed.Decode(rest, indexes)
}

func (s *Serde) find(ctx context.Context, key cacheKey) entry {
	if found, ok := s.cache.get(key); ok {
		return found
	}
	v, source, err := s.fetch(ctx, key)
	if err == nil {
		return s.parseOnce(ctx, key, v, source)
	}
	if ctx.Err() == nil { // that one caller has given up says nothing to the next
		s.cache.put(key, entry{err: err})
	}
	return entry{err: err}
}

func (s *Serde) fetch(ctx context.Context, key cacheKey) (client.Version, schema.Source, error) {
	v, err := s.client.Named(ctx, key.name, key.subject)
	if client.Code(err) == client.SchemaNotFound { // the registry's message would repeat the name
		err = &client.Error{Status: client.Status(err), Code: client.SchemaNotFound, Message: "the registry does not have it"}
	}
	if err == nil {
		err = checkReadable(v.Schema)
	}
	if err != nil {
		return v, schema.Source{}, err
	}
	source, err := s.resolve(ctx, cmp.Or(v.Subject, key.subject), v.Schema)
	return v, source, err
}

// parseOnce keeps the result however long it took.
func (s *Serde) parseOnce(ctx context.Context, key cacheKey, v client.Version, source schema.Source) entry {
	if err := s.cache.takeTurn(ctx); err != nil {
		return entry{err: err}
	}
	defer s.cache.endTurn()
	if found, ok := s.cache.get(key); ok {
		return found
	}
	found := entry{subject: v.Subject, version: v.Version}
	found.parsed, found.err = formats.Parse(v.Type, source)
	found.sizeBytes = source.MemoryBytes()
	s.cache.put(key, found)
	return found
}
