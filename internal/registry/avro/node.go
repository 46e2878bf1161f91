package avro

import (
	"slices"

	"gregor/internal/registry/jsontree"
)

type kind uint8

const (
	kindUndefined kind = iota // a placeholder for a name used before its definition; only during parsing
	kindNull
	kindBoolean
	kindInt
	kindLong
	kindFloat
	kindDouble
	kindBytes
	kindString
	kindArray
	kindMap
	kindUnion
	kindRecord
	kindEnum
	kindFixed
)

var kindWords = [...]string{
	"", "null", "boolean", "int", "long", "float", "double", "bytes", "string", "array", "map", "union", "record", "enum", "fixed",
}

func kindOf(word string) kind {
	if i := slices.Index(kindWords[:], word); i >= 0 {
		return kind(i)
	}
	return kindUndefined
}

func (k kind) String() string     { return kindWords[k] }
func (k kind) isPrimitive() bool  { return kindNull <= k && k <= kindString }
func (k kind) isNumber() bool     { return kindInt <= k && k <= kindDouble }
func (k kind) isFloating() bool   { return k == kindFloat || k == kindDouble }
func (k kind) isByteString() bool { return k == kindBytes || k == kindString }
func (k kind) isBinary() bool     { return k == kindBytes || k == kindFixed }
func (k kind) isNamed() bool      { return k >= kindRecord }

// bits returns the width of a numeric kind in bits.
func (k kind) bits() int {
	if k == kindInt || k == kindFloat {
		return 32
	}
	return 64
}

// holds reports whether an int or long can have the value n.
func (k kind) holds(n int64) bool { return k != kindInt || n == int64(int32(n)) }

// elementKey returns the JSON attribute that declares the element type of an array or a map.
func (k kind) elementKey() string {
	if k == kindArray {
		return "items"
	}
	return "values"
}

// node is an Avro type. All uses of a named type share one node.
type node struct {
	kind    kind
	isError bool // true for a record that is declared with the type "error"
	// name identifies the type in a union. An unnamed type has the name of its kind, such as
	// "array".
	name    name
	aliases []name
	annotations

	element       *node // the element type of an array or a map
	branches      []*node
	fields        []*field
	symbols       []string
	defaultSymbol *jsontree.Value
	size          int // the byte size of a fixed type

	positions       map[string]int // maps a name to its index in node.fields or node.symbols
	branchPositions map[name]int

	// These fields serve natural JSON.
	logical     logicalType // nil for most types
	recordShape shape
	owners      map[shape]int // maps a shape to its index in node.branches; nil if the union is optional
}

type field struct {
	name         string
	aliases      []string
	typ          *node
	defaultValue *jsontree.Value
	order        string // the sort order: "descending", "ignore", or empty for ascending
	annotations
}

// annotations contains the attributes of a type or field that do not affect the encoding.
type annotations struct {
	doc        *jsontree.Value
	properties *jsontree.Value // a JSON object with the custom attributes, or nil
}

func unnamed(k kind) *node { return &node{kind: k, name: name{simple: k.String()}} }

// field returns a field of a record, or nil.
func (n *node) field(name string) *field {
	if i, ok := n.positions[name]; ok {
		return n.fields[i]
	}
	return nil
}

// String describes the type for messages, such as "record com.example.User".
func (n *node) String() string {
	if n.kind.isNamed() {
		return n.kind.String() + " " + n.name.String()
	}
	return n.kind.String()
}

func (n *node) hasSymbol(symbol string) bool {
	_, ok := n.positions[symbol]
	return ok
}
