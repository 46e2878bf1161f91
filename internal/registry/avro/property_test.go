package avro

import (
	"fmt"
	"strings"
	"testing"

	independent "github.com/twmb/avro"
	"pgregory.net/rapid"
)

func TestDataOfACompatibleWriterIsReadByAnIndependentResolver(t *testing.T) {
	var compatible, incompatible int
	rapid.Check(t, func(t *rapid.T) {
		for range 10 {
			g := generator{t: t}
			texts := g.record(3)
			if texts[0] == texts[1] {
				continue
			}
			for i := range texts {
				if g.readIfCompatible(texts[i], texts[1-i]) {
					compatible++
				} else {
					incompatible++
				}
			}
		}
	})
	if 4*min(compatible, incompatible) <= compatible+incompatible {
		t.Errorf("%d changed pairs were compatible and %d were not, want more than a quarter of each", compatible, incompatible)
	}
}

func (g *generator) readIfCompatible(readerText, writerText string) bool {
	check := func(err error) {
		if err != nil {
			g.t.Fatalf("%v\nreader: %s\nwriter: %s", err, readerText, writerText)
		}
	}
	reader, writer := mustParse(g.t, readerText), mustParse(g.t, writerText)
	messages, err := compare(reader, writer)
	check(err)
	if len(messages) > 0 {
		return false
	}
	theirReader := independent.MustParse(reader.Text())
	resolver, err := independent.Resolve(independent.MustParse(writer.Text()), theirReader)
	check(err)
	for range 3 {
		data, _, err := writer.Encode([]byte(g.document(writer.(*parsed).root, 5)), "")
		check(err)
		var value any
		rest, err := resolver.Decode(data, &value)
		check(err)
		if len(rest) > 0 {
			check(fmt.Errorf("%x of %x is not read", rest, data))
		}
	}
	return true
}

// versions holds two versions of a schema fragment: before and after random changes.
type versions [2]string

func (v versions) inside(format string) versions {
	return versions{fmt.Sprintf(format, v[0]), fmt.Sprintf(format, v[1])}
}

func (v versions) then(w versions) versions { return versions{v[0] + w[0], v[1] + w[1]} }

type generator struct {
	t         *rapid.T
	names     int
	enclosing []versions // the names of the records around the current type
}

func (g *generator) below(n int) int { return rapid.IntRange(0, n-1).Draw(g.t, "choice") }

// oneOf picks a random choice for the old schema version and one for the new version. Usually the
// two are the same.
func (g *generator) oneOf(choices ...string) versions {
	old := choices[g.below(len(choices))]
	if g.below(5) < 4 {
		return versions{old, old}
	}
	return versions{old, choices[g.below(len(choices))]}
}

// name generates a new Avro type name. It also returns the JSON attributes that declare the name:
// "name", and sometimes "aliases".
func (g *generator) name() (name, attributes versions) {
	g.names++
	usual := fmt.Sprintf(`"x.N%d"`, g.names)
	name = g.oneOf(usual, strings.Replace(usual, "x", "y", 1), strings.Replace(usual, "N", "M", 1))
	return name, name.inside(`"name":%s`).then(g.oneOf(`,"aliases":[`+usual+`]`, ""))
}

func (g *generator) record(depth int) versions {
	name, attributes := g.name()
	g.enclosing = append(g.enclosing, name)
	fields := g.anyType(depth - 1).inside(`{"name":"a","type":%s}`)
	fields = fields.then(g.oneOf("", `,{"name":"b","type":"int"}`, `,{"name":"b","type":"long","default":1}`,
		`,{"name":"c","type":"long","aliases":["b"]}`))
	for i := range g.below(2) {
		fields = fields.then(g.anyType(depth - 1).inside(fmt.Sprintf(`,{"name":"f%d","type":%%s}`, i)))
	}
	g.enclosing = g.enclosing[:len(g.enclosing)-1]
	return attributes.inside(`{"type":"record",%s`).then(fields.inside(`,"fields":[%s]}`))
}

func (g *generator) anyType(depth int) versions {
	if g.below(8) == 7 {
		return g.enclosing[g.below(len(g.enclosing))].inside(`["null",%s]`)
	}
	inner := g.branch(depth)
	outer := g.oneOf(`%s`, `["null",%s]`, `["boolean",%s,"null"]`, `[%s]`)
	return versions{fmt.Sprintf(outer[0], inner[0]), fmt.Sprintf(outer[1], inner[1])}
}

func (g *generator) branch(depth int) versions {
	switch choice := g.below(5); {
	case choice == 0 || depth <= 0:
		return g.oneOf(`"int"`, `"long"`, `"float"`, `"double"`, `"string"`, `"bytes"`)
	case choice == 1:
		return g.record(depth)
	case choice == 2:
		return g.oneOf(`{"type":"array","items":`, `{"type":"map","values":`).then(g.anyType(depth - 1)).inside("%s}")
	case choice == 3:
		_, attributes := g.name()
		return attributes.inside(`{"type":"enum",%s,"symbols":`).then(g.oneOf(`["A"]}`, `["B","A"]}`, `["C"],"default":"C"}`))
	}
	_, attributes := g.name()
	return attributes.inside(`{"type":"fixed",%s,"size":`).then(g.oneOf("1}", "2}"))
}

// document returns a random value. The recursion terminates because every recursive union has null
// as its first branch.
func (g *generator) document(n *node, depth int) string {
	object := func(count int, member func(i int) (string, *node)) string {
		members := list(count, func(i int) string {
			key, typ := member(i)
			return fmt.Sprintf("%q:%s", key, g.document(typ, depth-1))
		})
		return "{" + members[1:len(members)-1] + "}"
	}
	switch n.kind {
	case kindRecord:
		return object(len(n.fields), func(i int) (string, *node) { return n.fields[i].name, n.fields[i].typ })
	case kindMap:
		return object(g.below(3), func(i int) (string, *node) { return fmt.Sprint(i), n.element })
	case kindArray:
		return list(g.below(3), func(int) string { return g.document(n.element, depth-1) })
	case kindUnion:
		branch := n.branches[g.below(min(len(n.branches), max(depth, 1)))]
		return object(1, func(int) (string, *node) { return branch.name.String(), branch })
	}
	return g.scalar(n)
}

func (g *generator) scalar(n *node) string {
	switch n.kind {
	case kindNull:
		return "null"
	case kindBoolean:
		return fmt.Sprint(g.below(2) == 1)
	case kindInt:
		return fmt.Sprint(rapid.Int32().Draw(g.t, "int"))
	case kindLong:
		return fmt.Sprint(rapid.Int64().Draw(g.t, "long"))
	case kindFloat, kindDouble:
		return fmt.Sprint(rapid.Float32().Draw(g.t, "float"))
	case kindEnum:
		return `"` + n.symbols[g.below(len(n.symbols))] + `"`
	case kindFixed:
		return `"` + strings.Repeat("x", n.size) + `"`
	}
	return `"` + strings.Repeat("x", g.below(100)) + `"`
}
