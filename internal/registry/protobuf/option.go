package protobuf

import (
	"slices"
	"strconv"
	"strings"
)

// option is a Protobuf option: "name = value", or "(name).path = value" for a custom option.
type option struct {
	name     string
	isCustom bool
	path     []string // the components after the name, including any parentheses
	value    value
}

type options []option

type valueKind uint8

const (
	absentValue valueKind = iota
	wordValue             // a number, a boolean or an enum constant
	stringValue
	listValue
	aggregateValue
)

// value is a value in Protobuf's text format. It represents an option's value or a whole
// descriptor.
type value struct {
	kind    valueKind
	text    string
	items   []value
	entries []entry
}

type entry struct {
	key   string
	value value
}

func word(text string) value           { return value{kind: wordValue, text: text} }
func integer(n int) value              { return word(strconv.Itoa(n)) }
func quoted(text string) value         { return value{kind: stringValue, text: text} }
func list(items []value) value         { return value{kind: listValue, items: items} }
func aggregate(entries ...entry) value { return value{kind: aggregateValue, entries: entries} }

func (v value) isPresent() bool { return v.kind != absentValue }
func (v value) isScalar() bool  { return v.kind == wordValue || v.kind == stringValue }
func (v value) isTrue() bool    { return v.text == "true" }

// int returns v as an integer, or 0 if v is not an integer.
func (v value) int() int {
	n, _ := strconv.Atoi(v.text)
	return n
}

func (v value) get(key string) value {
	for _, e := range v.entries {
		if e.key == key {
			return e.value
		}
	}
	return value{}
}

func (v *value) add(key string, item value) { v.entries = append(v.entries, entry{key, item}) }

// elements returns the values of a repeated field. The text format allows a single value in place
// of a list.
func (v value) elements() []value {
	if v.kind == listValue || v.kind == absentValue {
		return v.items
	}
	return []value{v}
}

// gather merges entries with the same key into one entry with a list value, at the position of the
// first.
func gather(entries []entry) []entry {
	var gathered []entry
	for _, same := range groupBy(entries, func(e entry) string { return e.key }) {
		first := same[0]
		if len(same) > 1 {
			first.value = list(nil)
			for _, e := range same {
				first.value.items = append(first.value.items, e.value.elements()...)
			}
		}
		gathered = append(gathered, first)
	}
	return gathered
}

// groupBy groups items by key. The groups are in the order in which their keys first occur.
func groupBy[T any](items []T, key func(T) string) [][]T {
	var groups [][]T
	places := map[string]int{}
	for _, item := range items {
		k := key(item)
		place, seen := places[k]
		if !seen {
			place = len(groups)
			places[k] = place
			groups = append(groups, nil)
		}
		groups[place] = append(groups[place], item)
	}
	return groups
}

// distinct drops the items whose key has occurred before.
func distinct[T any](items []T, key func(T) string) []T {
	var firsts []T
	for _, same := range groupBy(items, key) {
		firsts = append(firsts, same[0])
	}
	return firsts
}

func (o option) isNamed(name string) bool { return strings.TrimPrefix(o.name, ".") == name }

// withoutPath turns "(a).b = 1" into "(a) = {b: 1}".
func (o option) withoutPath() option {
	for _, part := range slices.Backward(o.path) {
		o.value = aggregate(entry{strings.Trim(part, "()"), o.value})
	}
	o.path = nil
	return o
}

// get returns the merged value of all options with the given name.
func (all options) get(name string) value {
	var named options
	for _, o := range all {
		if o.isNamed(name) {
			named = append(named, o)
		}
	}
	return named.merged()
}

// standard returns the last value of one of Protobuf's own options. Unlike get, it ignores a custom
// option of the same name.
func (all options) standard(name string) value {
	for _, o := range slices.Backward(all) {
		if !o.isCustom && o.name == name {
			return o.value
		}
	}
	return value{}
}

// merged returns the effective value of an option that is set several times. Aggregate values are
// combined; for other values, the last wins.
func (all options) merged() value {
	var last value
	var entries []entry
	for _, o := range all {
		last = o.withoutPath().value
		entries = append(entries, last.entries...)
		if last.kind != aggregateValue {
			entries = nil
		}
	}
	if len(entries) == len(last.entries) {
		return last
	}
	entries = gather(entries)
	for i, e := range entries {
		entries[i].value.items = distinct(e.value.items, func(v value) string { return string(v.appendKey(nil)) })
	}
	return aggregate(entries...)
}

// appendKey appends an encoding of v that is unique to its content, for use as a map key.
func (v value) appendKey(out []byte) []byte {
	out = strconv.AppendQuote(append(out, byte(v.kind)), v.text)
	for _, item := range v.items {
		out = item.appendKey(out)
	}
	for _, e := range v.entries {
		out = e.value.appendKey(append(out, e.key...))
	}
	return append(out, ';')
}

// rewriteOptions replaces every list of options in the file with the result of the rewrite
// function. That function also receives the scope in which the option names are resolved.
func (f *file) rewriteOptions(rewrite func(in *scope, all options) options) {
	in := &f.scope
	visit := func(all *options) { *all = rewrite(in, *all) }
	for _, s := range f.services {
		visit(&s.options)
		for _, m := range s.methods {
			visit(&m.options)
		}
	}
	f.eachOptions(visit)
	eachType(f.messages, func(m *message) {
		in = &m.scope
		m.eachOptions(visit)
		for _, f := range m.allFields() {
			visit(&f.options)
		}
		for _, o := range m.oneofs {
			visit(&o.options)
		}
		for _, r := range m.extensions {
			visit(&r.options)
		}
	})
}

// visitOptions calls visit for every list of options in a file that is not yet shared.
func (f *file) visitOptions(visit func(options)) {
	f.rewriteOptions(func(_ *scope, all options) options {
		visit(all)
		return all
	})
}

// eachOptions visits the options of the scope, of its enums and of its extensions.
func (s *scope) eachOptions(visit func(*options)) {
	visit(&s.options)
	for _, e := range s.enums {
		visit(&e.options)
		for _, c := range e.constants {
			visit(&c.options)
		}
	}
	s.eachExtension(func(f *field) { visit(&f.options) })
}
