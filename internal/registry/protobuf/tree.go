package protobuf

import (
	"slices"
	"sync"
)

const (
	proto2 = "proto2"
	proto3 = "proto3"

	optional = "optional"
	required = "required"
	repeated = "repeated"

	maxFieldNumber = 1<<29 - 1
)

// file is a .proto file without its comments.
type file struct {
	path          string // by which it is imported; empty for the schema itself
	isBuiltin     bool
	syntax        string // may be empty
	pkg           string
	imports       []string
	publicImports []string
	services      []*service
	scope
}

// scope is what both a file and a message can declare.
type scope struct {
	fullName string // with a leading dot, or empty for a file without a package; set by the linker
	options  options
	messages []*message
	enums    []*enum
	extends  []*extend
}

type message struct {
	name       string
	file       *file
	isMapEntry bool // it has the option map_entry, and the fields of one
	reserved   []*ranges
	extensions []*ranges
	oneofs     []*oneof
	members
	scope

	layoutOnce sync.Once
	lazyLayout *layout
}

// members are the fields that are directly in a message or in a oneof.
type members struct {
	fields []*field
	groups []*field
}

type oneof struct {
	name    string
	options options
	members
}

type field struct {
	label   string // may be empty
	keyType string // of map<K, V>
	typ     typeName
	name    string
	number  int
	options options // default and json_name come last
	oneof   *oneof
	isGroup bool     // typ.message is its body
	entry   *message // of a map, in whichever way it is written; set by the linker
}

// typeName is a type as it was written. The linker adds what it means, unless it is a scalar or unknown.
type typeName struct {
	written string
	definition
}

// definition is a message or an enum.
type definition struct {
	fullName string // with a leading dot
	file     *file
	message  *message
	enum     *enum
}

type enum struct {
	name      string
	reserved  []*ranges
	options   options
	constants []*constant
	byName    map[string]*constant // set by the linker, as is byNumber
	byNumber  map[int]*constant
}

type constant struct {
	name    string
	number  int
	options options
}

// ranges is one statement "reserved" or "extensions".
type ranges struct {
	spans   []span
	options options
}

// span is a number, a range of numbers with both its ends, or a reserved name.
type span struct {
	first, last int
	isRange     bool
	name        string
	isName      bool
}

type extend struct {
	extendee typeName
	fields   []*field
}

type service struct {
	name    string
	options options
	methods []*method
}

type method struct {
	name              string
	request, response parameter
	options           options
}

type parameter struct {
	typ      typeName
	isStream bool
}

func (m *members) add(f *field) {
	if f.isGroup {
		m.groups = append(m.groups, f)
	} else {
		m.fields = append(m.fields, f)
	}
}

// allFields returns the fields and groups of the oneofs, and then the others.
func (m *message) allFields() []*field {
	var all []*field
	for _, o := range m.oneofs {
		all = append(all, o.fields...)
		all = append(all, o.groups...)
	}
	return slices.Concat(all, m.fields, m.groups)
}

// localName is the full name without the package.
func (m *message) localName() string { return m.fullName[len(m.file.fullName)+1:] }

// String returns the full name as users write it.
func (m *message) String() string { return m.fullName[1:] }

func (f *field) isRepeated() bool { return f.label == repeated || f.keyType != "" }

// typeText is the type as it was written.
func (f *field) typeText() string {
	if f.keyType != "" {
		return "map<" + f.keyType + ", " + f.typ.written + ">"
	}
	return f.typ.written
}

// eachMessage visits the messages at all depths, outer ones first. It leaves out the bodies of groups.
func (s *scope) eachMessage(visit func(*message)) {
	for _, m := range s.messages {
		visit(m)
		m.eachMessage(visit)
	}
}

// eachField visits the fields, and those in their groups.
func eachField(fields []*field, visit func(*field)) {
	for _, f := range fields {
		visit(f)
		if f.isGroup {
			eachField(f.typ.message.allFields(), visit)
		}
	}
}
