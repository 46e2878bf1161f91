package validate

import (
	"errors"
	"fmt"
	"sync"

	"gregor/internal/registry/formats"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/protobuf"
	"gregor/internal/registry/schema"
	"gregor/internal/registry/subjects"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

const (
	maxParsed      = 10_000
	maxParsedBytes = 2 * schema.MaxTotalBytes // counted in their texts
)

// parsed is a schema, or why it cannot be parsed.
type parsed struct {
	schema    schema.Parsed
	err       error
	sizeBytes int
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
	mu        sync.Mutex
	recent    *simplelru.LRU[*subjects.Version, parsed]
	sizeBytes int
}

func newParsedSchemas() *parsedSchemas {
	c := &parsedSchemas{}
	c.recent, _ = simplelru.NewLRU(maxParsed, func(_ *subjects.Version, p parsed) { c.sizeBytes -= p.sizeBytes }) // fails only for a size of 0
	return c
}

func (c *parsedSchemas) of(state *subjects.State, v *subjects.Version) parsed {
	c.mu.Lock()
	p, ok := c.recent.Get(v)
	c.mu.Unlock()
	if ok {
		return p
	}
	source := schema.Source{Text: v.Text, Stored: true}
	if err := addImports(&source, state, v, map[string]bool{}); err != nil {
		return parsed{err: err} // not kept, because a missing reference may still be imported
	}
	p.schema, p.err = formats.Parse(v.Type, source)
	p.sizeBytes = len(source.Text)
	for _, imported := range source.Imports {
		p.sizeBytes += len(imported.Text)
	}
	c.keep(v, p)
	return p
}

func (c *parsedSchemas) keep(v *subjects.Version, p parsed) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recent.Remove(v)
	c.recent.Add(v, p)
	c.sizeBytes += p.sizeBytes
	for c.sizeBytes > maxParsedBytes {
		c.recent.RemoveOldest()
	}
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
