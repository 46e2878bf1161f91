package serde

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"gregor/internal/base/words"
	"gregor/internal/registry/client"
	"gregor/internal/registry/formats"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/protobuf"
	"gregor/internal/registry/schema"
)

// ErrNoSchema means that a key or value has no schema id or guid.
var ErrNoSchema = errors.New("it does not begin with the id of a schema (unknown magic byte), and no header names one")

// ErrUnfit means that a key or value is not valid data of the schema that it names.
var ErrUnfit = errors.New("the data does not fit")

// Serde decodes and encodes records with the schemas of one registry. It is safe for concurrent
// use. It caches the schemas that its client may read, so users with different permissions must not
// share a Serde.
type Serde struct {
	client *client.Client
	cache  *Cache
	// owner identifies this Serde's entries in the cache. It is a number and not a pointer, because
	// the entries outlive the Serde and must not keep its credentials in memory.
	owner uint64
}

// New returns a Serde with a cache of its own.
func New(c *client.Client) *Serde { return NewCache(ownCacheBytes).NewSerde(c) }

// Header is the underlying type of a record header in Go's Kafka clients.
type Header = struct {
	Key   string
	Value []byte
}

// Part is the key or the value of a record.
type Part struct {
	Subject string // selects the context in which the schema id is looked up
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
	Name framing.Name // the schema id or guid found in the record
	// Subject and Version identify one registration of the schema. They are zero if the registry
	// does not report them.
	Subject string
	Version int
	Message string // the full name of the Protobuf message, if any
	Indexes []int  // the record's indexes of that message
	// MayAlsoBe names the other Protobuf messages that the record may be. If there are any, then
	// Message and JSON are a guess, and the caller must let the user know. Natural JSON says so
	// itself.
	MayAlsoBe []string
}

// Decode converts a key or value to JSON. It returns ErrNoSchema if the data is null or has no
// schema id. If the registry does not know the id, the error satisfies client.IsNotFound.
func (s *Serde) Decode(ctx context.Context, p Part) (Decoded, error) {
	return s.decodeWith(ctx, p, schema.Parsed.Decode)
}

// DecodeNatural is like Decode, but writes values as people do; see schema.Parsed.DecodeNatural.
func (s *Serde) DecodeNatural(ctx context.Context, p Part) (Decoded, error) {
	return s.decodeWith(ctx, p, schema.Parsed.DecodeNatural)
}

// decodeMethod is the method Decode or DecodeNatural of a schema.
type decodeMethod func(parsed schema.Parsed, data []byte, indexes []int) ([]byte, error)

func (s *Serde) decodeWith(ctx context.Context, p Part, method decodeMethod) (Decoded, error) {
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
	d := Decoded{Type: found.parsed.Type(), Name: name, Subject: found.subject, Version: found.version}
	err := d.decode(found.parsed, method, p, rest)
	switch {
	case err != nil && len(d.MayAlsoBe) > 0:
		err = fmt.Errorf("the type of the record is uncertain, and may be %s of schema %v: %w", words.Some(d.MayAlsoBe, 10), name, err)
	case err != nil:
		err = fmt.Errorf("%w schema %v: %w", ErrUnfit, name, err)
	}
	return d, err
}

// decode converts a key or value to JSON. The caller has read the schema id or guid from p.Header,
// or from p.Data if there is no header. The last argument holds the bytes that followed the id.
func (d *Decoded) decode(parsed schema.Parsed, method decodeMethod, p Part, rest []byte) (err error) {
	if parsed.Type() == schema.Protobuf {
		d.Indexes, rest, err = framing.CutIndexes(rest)
		if err != nil {
			return err
		}
	}
	if p.Header != nil {
		rest = p.Data
	}
	if parsed.Type() == schema.Protobuf {
		d.Message, d.MayAlsoBe = protobuf.DecodedMessageName(parsed, d.Indexes, rest)
	}
	d.JSON, err = method(parsed, rest, d.Indexes)
	return err
}

func (s *Serde) find(ctx context.Context, key cacheKey) entry {
	if found, ok := s.cache.get(key); ok {
		return found
	}
	v, source, err := s.fetch(ctx, key)
	if err == nil {
		return s.parseOnce(ctx, key, v, source)
	}
	// Do not cache a failure caused by this caller's context: the next caller may succeed.
	if ctx.Err() == nil {
		s.cache.put(key, entry{err: err})
	}
	return entry{err: err}
}

func (s *Serde) fetch(ctx context.Context, key cacheKey) (client.Version, schema.Source, error) {
	v, err := s.client.Named(ctx, key.name, key.subject)
	// Replace the registry's message, because Decode adds the schema id to the error, and the id
	// would appear twice.
	if client.Code(err) == client.SchemaNotFound {
		err = &client.Error{Status: client.Status(err), Code: client.SchemaNotFound, Message: "the registry does not have it"}
	}
	if err == nil {
		err = CheckReadable(v.Schema)
	}
	if err != nil {
		return v, schema.Source{}, err
	}
	source, err := s.resolve(ctx, cmp.Or(v.Subject, key.subject), v.Schema)
	return v, source, err
}

// parseOnce parses a fetched schema and caches the result, unless another goroutine has already
// cached it. A lock allows only one schema to be parsed at a time. ctx limits only the wait for
// that lock. If the lock is free, the schema is parsed even after ctx has ended, so that the next
// caller finds it in the cache.
func (s *Serde) parseOnce(ctx context.Context, key cacheKey, v client.Version, source schema.Source) entry {
	if err := s.cache.parsing.Lock(ctx); err != nil {
		return entry{err: err}
	}
	defer s.cache.parsing.Unlock()
	if found, ok := s.cache.get(key); ok {
		return found
	}
	found := entry{subject: v.Subject, version: v.Version}
	found.parsed, found.err = formats.Parse(v.Type, source)
	found.sizeBytes = source.MemoryBytes()
	s.cache.put(key, found)
	return found
}
