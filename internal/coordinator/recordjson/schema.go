package recordjson

import (
	_ "embed"
	"strconv"
	"strings"
	"sync"
)

// descriptions contains the schemas of all records, in the syntax that schemaParser reads.
//
//go:embed records.txt
var descriptions string

// Schema is one type: a primitive, an array or a struct.
type Schema struct {
	Kind     string // int8 .. uuid, transactionState, string, bytes, array, struct
	Compact  bool
	nullable bool
	element  *Schema
	Fields   []SchemaField
	tagged   bool // a struct with a section of tagged fields
}

// SchemaField is a field of a struct.
type SchemaField struct {
	Name     string
	Tag      int // -1 unless the field is tagged
	fallback string
	Schema   *Schema
}

// RecordSchema contains the schemas of all versions of one record key or value.
type RecordSchema struct {
	name     string
	ID       int16
	Versions map[int16]*Schema
}

// Records returns the schemas of records.txt by name.
var Records = sync.OnceValue(func() map[string]*RecordSchema {
	all := map[string]*RecordSchema{}
	var current *RecordSchema
	for _, line := range strings.Split(descriptions, "\n") {
		words := strings.Fields(line)
		switch {
		case len(words) == 0 || words[0] == "#" || strings.HasPrefix(line, "#"):
		case strings.HasPrefix(line, " "):
			version, _ := strconv.Atoi(words[0][1:])
			p := schemaParser{strings.Join(words[1:], " ")}
			current.Versions[int16(version)] = p.schema()
		default:
			id, _ := strconv.Atoi(words[1])
			current = &RecordSchema{words[0], int16(id), map[int16]*Schema{}}
			all[current.name] = current
		}
	}
	return all
})

// schemaParser parses one schema of records.txt. It does not check for errors, because the text is
// embedded and the tests parse all of it.
type schemaParser struct{ s string }

func (p *schemaParser) skipPrefix(prefix string) bool {
	rest, found := strings.CutPrefix(p.s, prefix)
	p.s = rest
	return found
}

func (p *schemaParser) word() string {
	n := strings.IndexAny(p.s, " ,]}?")
	w := p.s[:n]
	p.s = p.s[n:]
	return w
}

func (p *schemaParser) schema() *Schema {
	s := &Schema{}
	switch {
	case strings.HasPrefix(p.s, "c["), strings.HasPrefix(p.s, "["):
		s.Kind, s.Compact = "array", p.skipPrefix("c")
		p.skipPrefix("[")
		s.element = p.schema()
		p.skipPrefix("]")
	case p.skipPrefix("{"):
		s.Kind = "struct"
		for !p.skipPrefix("}") {
			p.skipPrefix(", ")
			if p.skipPrefix("~") {
				s.tagged = true
				continue
			}
			f := SchemaField{Name: p.word(), Tag: -1}
			if name, mark, ok := strings.Cut(f.Name, "@"); ok {
				tag, fallback, _ := strings.Cut(mark, "=")
				f.Name, f.fallback = name, fallback
				if fallback == "{" || fallback == "[" {
					f.fallback += p.s[:1]
					p.s = p.s[1:]
				}
				f.Tag, _ = strconv.Atoi(tag)
			}
			p.skipPrefix(" ")
			f.Schema = p.schema()
			s.Fields = append(s.Fields, f)
		}
	default:
		s.Kind = p.word()
		if s.Kind == "cstring" || s.Kind == "cbytes" {
			s.Kind, s.Compact = s.Kind[1:], true
		}
	}
	s.nullable = p.skipPrefix("?")
	return s
}
