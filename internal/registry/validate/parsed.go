package validate

import (
	"errors"
	"fmt"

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

// parsed is a schema, or why it cannot be parsed.
type parsed struct {
	schema schema.Parsed
	err    error
}

// recordName returns the name that the strategies use. data follows the id, and for Protobuf its front chooses a message.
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

// parsedSchemas has the versions that were parsed last.
type parsedSchemas struct {
	recent *lru.Cache[*subjects.Version, parsed]
	parse  func(schema.Type, schema.Source) (schema.Parsed, error)
	// turn is held while a schema is parsed. That can take a second and 100 MB, and each connection can ask for it with a few bytes.
	turn chan struct{}
}

func newParsedSchemas() *parsedSchemas {
	return &parsedSchemas{recent: lru.New[*subjects.Version, parsed](maxParsedBytes), parse: formats.Parse, turn: make(chan struct{}, 1)}
}

// of waits for others only if the version is not in the cache.
func (c *parsedSchemas) of(state *subjects.State, v *subjects.Version) parsed {
	if p, ok := c.recent.Get(v); ok {
		return p
	}
	c.turn <- struct{}{}
	defer func() { <-c.turn }()
	p, ok := c.recent.Get(v)
	if ok {
		return p
	}
	source := schema.Source{Text: v.Text, Stored: true, Meter: new(schema.Meter)}
	if err := addImports(&source, state, v, map[string]bool{}); err != nil {
		return parsed{err: err} // not kept, because a missing reference may still be imported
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
