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

// file is the syntax tree of a .proto file. Comments are not retained.
type file struct {
	path          string // the import path; empty for the schema's main file
	isBuiltin     bool
	syntax        string // proto2, proto3, or empty if the file declares no syntax
	edition       string // 2023, 2024, or empty if the file declares no edition
	isEdition     bool   // also true for some files that declare none; see [file.resolveFeatures]
	features      features
	dialect       dialect
	pkg           string
	imports       []string
	publicImports []string
	optionImports []string
	services      []*service
	scope
}

// scope contains the declarations that are allowed both in a file and in a message.
type scope struct {
	// fullName is the package or message name with a leading dot, or empty for a file without a
	// package. The linker sets it.
	fullName string
	options  options
	messages []*message
	enums    []*enum
	extends  []*extend
}

type message struct {
	name       string
	visibility string // export, local, or empty
	file       *file
	isGroup    bool // true for the body of a group
	isMapEntry bool // true if the message has the option map_entry and valid key and value fields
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
	label   string // optional, required, repeated, or empty
	keyType string // K for a field declared as map<K, V>, and otherwise empty
	typ     typeName
	name    string
	number  int
	options options // "default" and "json_name" always come last
	oneof   *oneof
	isGroup bool // true for a proto2 group, whose fields are in typ.message
	// entry is the message type of a map field's key-value pairs. The linker sets it, both for
	// map<K, V> and for a repeated message with the map_entry option.
	entry    *message
	features // set by the linker
}

// typeName is a type reference as written in the source. The linker fills in the definition, unless
// the type is a scalar or unknown.
type typeName struct {
	written string
	definition
}

// definition is a message or an enum.
type definition struct {
	fullName string // the fully qualified name, with a leading dot
	file     *file
	message  *message
	enum     *enum
}

type enum struct {
	name       string
	visibility string // export, local, or empty
	isOpen     bool   // true if the enum must begin with 0; set by the linker
	reserved   []*ranges
	options    options
	constants  []*constant
	byName     map[string]*constant // the linker builds byName and byNumber
	byNumber   map[int]*constant
}

type constant struct {
	name    string
	number  int
	options options
}

// ranges is one "reserved" or "extensions" statement.
type ranges struct {
	spans   []span
	options options
}

// span is a single number, an inclusive range of numbers, or a reserved name.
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

// allFields returns all fields and groups of m, starting with the members of its oneofs.
func (m *message) allFields() []*field {
	var all []*field
	for _, o := range m.oneofs {
		all = append(all, o.fields...)
		all = append(all, o.groups...)
	}
	return slices.Concat(all, m.fields, m.groups)
}

// localName returns the full name of m without the package.
func (m *message) localName() string { return m.fullName[len(m.file.fullName)+1:] }

// String returns the full name of m without the leading dot.
func (m *message) String() string { return m.fullName[1:] }

func (f *field) isRepeated() bool { return f.label == repeated || f.keyType != "" }

// typeText returns the field's type as written in the source.
func (f *field) typeText() string {
	if f.keyType != "" {
		return "map<" + f.keyType + ", " + f.typ.written + ">"
	}
	return f.typ.written
}

// nestedTypes returns the messages that m declares, followed by the bodies of its groups.
func (m *message) nestedTypes() []*message {
	all := slices.Clip(m.messages)
	for _, f := range m.allFields() {
		if f.isGroup {
			all = append(all, f.typ.message)
		}
	}
	return all
}

// eachMessage calls visit for all messages in s recursively, parents first. It skips the bodies of
// groups.
func (s *scope) eachMessage(visit func(*message)) {
	for _, m := range s.messages {
		visit(m)
		m.eachMessage(visit)
	}
}

// eachType is like eachMessage, but includes the bodies of groups and the messages in them.
func eachType(messages []*message, visit func(*message)) {
	for _, m := range messages {
		visit(m)
		eachType(m.nestedTypes(), visit)
	}
}

// eachExtension calls visit for the fields of the extend blocks that are directly in s.
func (s *scope) eachExtension(visit func(*field)) {
	for _, e := range s.extends {
		for _, f := range e.fields {
			visit(f)
		}
	}
}
