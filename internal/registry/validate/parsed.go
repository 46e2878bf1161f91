package validate

import (
	"errors"
	"fmt"

	"gregor/internal/base/memory"
	"gregor/internal/registry/formats"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/lru"
	"gregor/internal/registry/protobuf"
	"gregor/internal/registry/schema"
	"gregor/internal/registry/subjects"
)

const (
	maxParsed      = 10_000
	maxParsedBytes = 128 << 20
)

// parsed is a parsed schema, or the error from parsing it.
type parsed struct {
	schema schema.Parsed
	err    error
}

// recordName returns the name of the record's type, as RecordNameStrategy and
// TopicRecordNameStrategy use it. data is what follows the schema id. The second result is data
// without Protobuf's leading message indexes.
func (p parsed) recordName(data []byte) (name string, rest []byte, err error) {
	switch {
	case p.err != nil:
		return "", nil, p.err
	case p.schema.Name() == "":
		return "", nil, errors.New("the schema has no name or title")
	case p.schema.Type() != schema.Protobuf:
		return p.schema.Name(), data, nil
	}
	indexes, rest, err := framing.CutIndexes(data)
	if err != nil {
		return "", nil, err
	}
	name, err = protobuf.MessageName(p.schema, indexes)
	return name, rest, err
}

// parsedSchemas is an LRU cache of parsed schemas.
type parsedSchemas struct {
	recent *lru.Cache[*subjects.Version, parsed]
	parse  func(schema.Type, schema.Source) (schema.Parsed, error)
	// parsing is held while a schema is parsed. One parse can take a second and 100 MB, and any
	// producer can trigger a parse with a few bytes.
	parsing chan struct{}
}

func newParsedSchemas() *parsedSchemas {
	return &parsedSchemas{
		recent: lru.New[*subjects.Version, parsed](memory.Fit(maxParsedBytes)), parse: formats.Parse, parsing: make(chan struct{}, 1),
	}
}

// of returns the parsed schema of v. On a cache miss it may block, because only one schema is
// parsed at a time.
func (c *parsedSchemas) of(state *subjects.State, v *subjects.Version) parsed {
	if p, ok := c.recent.Get(v); ok {
		return p
	}
	c.parsing <- struct{}{}
	defer func() { <-c.parsing }()
	p, ok := c.recent.Get(v)
	if ok {
		return p
	}
	source := schema.Source{Text: v.Text, Stored: true, Meter: new(schema.Meter)}
	if err := addImports(&source, state, v, map[string]bool{}); err != nil {
		// Do not cache this error, because the missing reference may be imported later.
		return parsed{err: err}
	}
	p.schema, p.err = c.parse(v.Type, source)
	c.recent.Add(v, p, max(source.MemoryBytes(), maxParsedBytes/maxParsed))
	return p
}

func addImports(to *schema.Source, state *subjects.State, v *subjects.Version, seen map[string]bool) error {
	for _, r := range v.References {
		if seen[r.Name] {
			continue
		}
		seen[r.Name] = true
		if len(seen) > schema.MaxImports {
			return schema.ErrTooLarge
		}
		target := state.Version(subjects.Qualify(r.Subject, v.Subject), r.Version, subjects.All)
		if target == nil {
			return fmt.Errorf("its reference %s is not registered", r.Name)
		}
		if err := addImports(to, state, target, seen); err != nil {
			return err
		}
		to.Imports = append(to.Imports, schema.Import{Name: r.Name, Text: target.Text})
	}
	return nil
}
