package protobuf

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/registry/schema"
)

// descriptorReader converts a FileDescriptorProto to a syntax tree as Confluent's registry does: a
// map stays a repeated message, a group becomes a message, and an edition is left out (see
// [file.resolveFeatures]). Only the options declared in builtin.txt are kept, in the order of that
// file.
type descriptorReader struct {
	isProto3 bool
	err      error
}

// parseDescriptor converts a serialized FileDescriptorProto to a syntax tree. It prints the tree
// and parses the text again, so that the parser validates the names.
func parseDescriptor(data []byte, meter *schema.Meter) (*file, error) {
	wire := wireReader{meter: meter}
	d, err := wire.readAggregate(googleMessage("FileDescriptorProto"), []datum{{bytes: data}}, 0)
	if err != nil {
		return nil, err
	}
	if len(d.entries) == 0 {
		return nil, errors.New("it has none of the fields of one")
	}
	r := descriptorReader{isProto3: d.get("syntax").text == proto3}
	text, err := printFile(r.file(d))
	if err := cmp.Or(r.err, err); err != nil {
		return nil, err
	}
	return parseText(text, meter)
}

func convert[From, To any](items []From, one func(From) To) []To {
	var converted []To
	for _, item := range items {
		converted = append(converted, one(item))
	}
	return converted
}

func (r *descriptorReader) file(d value) *file {
	f := &file{pkg: d.get("package").text, scope: r.scope(d, "message_type"), services: convert(d.get("service").items, readService)}
	if syntax := d.get("syntax").text; syntax == proto2 || syntax == proto3 {
		f.syntax = syntax
	}
	public := indexBy(d.get("public_dependency").items, value.int)
	weak := indexBy(d.get("weak_dependency").items, value.int)
	for i, path := range d.get("dependency").items {
		if public[i].isPresent() {
			f.publicImports = append(f.publicImports, path.text)
		} else if !weak[i].isPresent() {
			f.imports = append(f.imports, path.text)
		}
	}
	return f
}

func (r *descriptorReader) scope(d value, messagesKey string) scope {
	return scope{
		options:  readOptions(d),
		messages: convert(d.get(messagesKey).items, r.message),
		enums:    convert(d.get("enum_type").items, readEnum),
		extends:  joinExtends(convert(d.get("extension").items, r.extend)),
	}
}

func (r *descriptorReader) extend(d value) *extend {
	return &extend{extendee: typeName{written: d.get("extendee").text}, fields: []*field{r.field(d)}}
}

func (r *descriptorReader) message(d value) *message {
	m := &message{
		name:       d.get("name").text,
		scope:      r.scope(d, "nested_type"),
		reserved:   readReserved(d, exclusiveEnd),
		extensions: readRanges(d.get("extension_range"), exclusiveEnd),
	}
	for _, o := range d.get("oneof_decl").items {
		m.oneofs = append(m.oneofs, &oneof{name: o.get("name").text, options: readOptions(o)})
	}
	for _, described := range d.get("field").items {
		f := r.field(described)
		switch index := described.get("oneof_index"); {
		case !index.isPresent() || described.get("proto3_optional").isTrue():
			m.add(f)
		case 0 <= index.int() && index.int() < len(m.oneofs):
			f.label = ""
			m.oneofs[index.int()].add(f)
		case r.err == nil:
			r.err = fmt.Errorf("the field %.200s.%.200s is in the oneof %d, which does not exist", m.name, f.name, index.int())
		}
	}
	m.oneofs = slices.DeleteFunc(m.oneofs, func(o *oneof) bool { return len(o.fields) == 0 })
	return m
}

func (r *descriptorReader) field(d value) *field {
	f := &field{name: d.get("name").text, number: d.get("number").int(), options: readOptions(d)}
	f.typ.written = cmp.Or(d.get("type_name").text, keywordOf(d.get("type")), "double")
	f.label = cmp.Or(keywordOf(d.get("label")), optional)
	if r.isProto3 && f.label != repeated && !d.get("proto3_optional").isTrue() {
		f.label = ""
	}
	if v := d.get("default_value"); v.isPresent() && !r.isProto3 {
		if f.typ.written == "bytes" {
			v.text = string(asConfluent.appendUnescaped(nil, v.text))
		}
		f.options = append(f.options, option{name: "default", value: v})
	}
	if v := d.get("json_name"); v.isPresent() {
		f.options = append(f.options, option{name: "json_name", value: v})
	}
	return f
}

// keywordOf turns TYPE_INT32 into int32, and LABEL_REPEATED into repeated.
func keywordOf(constant value) string {
	_, keyword, _ := strings.Cut(constant.text, "_")
	return strings.ToLower(keyword)
}

// A descriptor stores the number ranges of a message with an exclusive end, and those of an enum
// with an inclusive end. Subtracting these constants from the end gives the last number of a range.
const (
	exclusiveEnd = 1
	inclusiveEnd = 0
)

func readRanges(all value, pastLast int) []*ranges {
	return convert(all.items, func(d value) *ranges {
		first, last := d.get("start").int(), d.get("end").int()-pastLast
		return &ranges{spans: []span{{first: first, last: last, isRange: first != last}}, options: readOptions(d)}
	})
}

func readReserved(d value, pastLast int) []*ranges {
	all := readRanges(d.get("reserved_range"), pastLast)
	for _, name := range d.get("reserved_name").items {
		all = append(all, &ranges{spans: []span{{name: name.text, isName: true}}})
	}
	return all
}

func readEnum(d value) *enum {
	e := &enum{name: d.get("name").text, options: readOptions(d), reserved: readReserved(d, inclusiveEnd)}
	for _, c := range d.get("value").items {
		e.constants = append(e.constants, &constant{name: c.get("name").text, number: c.get("number").int(), options: readOptions(c)})
	}
	return e
}

func readService(d value) *service {
	s := &service{name: d.get("name").text, options: readOptions(d)}
	for _, m := range d.get("method").items {
		s.methods = append(s.methods, &method{
			name:     m.get("name").text,
			request:  parameter{typeName{written: m.get("input_type").text}, m.get("client_streaming").isTrue()},
			response: parameter{typeName{written: m.get("output_type").text}, m.get("server_streaming").isTrue()},
			options:  readOptions(m),
		})
	}
	return s
}

func readOptions(owner value) options {
	var all options
	for _, e := range owner.get("options").entries {
		switch {
		case !strings.HasPrefix(e.key, confluentPrefix):
			for _, v := range e.value.elements() {
				all = append(all, option{name: e.key, value: v})
			}
		case len(e.value.entries) > 0:
			orderParams(e.value.get("params").items)
			all = append(all, option{name: e.key, isCustom: true, value: e.value})
		}
	}
	return all
}

// orderParams rewrites the params of a Confluent option as Confluent's registry prints them: every
// entry has both a key and a value, and for "precision" and "scale" the value comes first.
func orderParams(params []value) {
	for i, param := range params {
		key := param.get("key").text
		params[i] = aggregate(entry{"key", quoted(key)}, entry{"value", quoted(param.get("value").text)})
		if key == "precision" || key == "scale" {
			slices.Reverse(params[i].entries)
		}
	}
}
