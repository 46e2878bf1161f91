package carry

import (
	"gregor/internal/admin/records/dump/dumpfile"
	"gregor/internal/protocol/record"
	"gregor/internal/registry/avro"
	"gregor/internal/registry/formats"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/protobuf"
	"gregor/internal/registry/schema"
	"gregor/internal/registry/serde"
)

// maxParsedBytes limits the memory of the parsed schemas.
const maxParsedBytes = 16 << 20

// checker tests whether data was written with a schema of a catalog.
type checker struct {
	catalog     *dumpfile.Catalog
	parsed      map[int]schema.Parsed // nil for a schema whose data gregor cannot read
	parsedBytes int
}

func newChecker(catalog *dumpfile.Catalog) *checker {
	return &checker{catalog: catalog, parsed: map[int]schema.Parsed{}}
}

// fits reports whether the bytes after an id decode with the schema at index. All data fits a
// schema that encrypts its data, or that gregor cannot parse, because the id is then the only
// evidence.
func (c *checker) fits(index int, data []byte) bool {
	parsed := c.parse(index)
	if parsed == nil {
		return true
	}
	// Avro ignores bytes after the value, so nearly every number would fit a short schema.
	if parsed.Type() == schema.Avro && isSizeOfNumber(idBytes+len(data)) {
		_, err := avro.DecodeWhole(parsed, data)
		return err == nil
	}
	var indexes []int
	var err error
	if parsed.Type() == schema.Protobuf {
		indexes, data, err = framing.CutIndexes(data)
	}
	if err != nil {
		return false
	}
	_, err = parsed.Decode(data, indexes)
	if err != nil && parsed.Type() == schema.Protobuf {
		// A record of an uncertain type may not decode, but it belongs to this schema all the same.
		_, mayAlsoBe := protobuf.DecodedMessageName(parsed, indexes, data)
		return len(mayAlsoBe) > 0
	}
	return err == nil
}

// idBytes is the size of a magic byte and a schema id.
const idBytes = 5

// isSizeOfNumber is true for a long, a UUID, and a long with the window of Kafka Streams.
func isSizeOfNumber(bytes int) bool { return bytes == 8 || bytes == 16 }

func (c *checker) parse(index int) schema.Parsed {
	if parsed, found := c.parsed[index]; found {
		return parsed
	}
	if c.parsedBytes > maxParsedBytes {
		clear(c.parsed)
		c.parsedBytes = 0
	}
	s := c.catalog.Schemas[index]
	source := schema.Source{Text: s.Text, Imports: c.imports(nil, s, map[string]bool{}), Stored: true, Meter: new(schema.Meter)}
	parsed, err := formats.Parse(s.Type, source)
	if err != nil || serde.CheckReadable(s.Schema) != nil {
		parsed = nil
	}
	c.parsed[index] = parsed
	c.parsedBytes += source.MemoryBytes()
	return parsed
}

// imports appends the schemas that s refers to, each after its own imports.
func (c *checker) imports(all []schema.Import, s dumpfile.Schema, seen map[string]bool) []schema.Import {
	for i, reference := range s.References {
		if !seen[reference.Name] {
			seen[reference.Name] = true
			imported := c.catalog.Schemas[s.Imports[i]]
			all = append(c.imports(all, imported, seen), schema.Import{Name: reference.Name, Text: imported.Text})
		}
	}
	return all
}

// nameIn returns the schema that h names, if h has the given key.
func nameIn(h record.Header, key string) (name framing.Name, ok bool) {
	if h.Key == key {
		name, _, ok = framing.Cut(h.Value)
	}
	return name, ok
}
