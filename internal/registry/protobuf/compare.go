package protobuf

import (
	"fmt"
	"slices"

	"gregor/internal/registry/schema"
)

// comparer checks compatibility with the same results as Confluent's registry, even where that
// accepts a change that loses data; TestConfluentAcceptsSomeLossyChanges lists these cases.
// Messages are matched by name, and fields by number.
type comparer struct {
	schema.Comparison
	// includesGroups is true if one schema is an edition, where a delimited message takes the place
	// of a group. Confluent's registry ignores groups.
	includesGroups bool
	reasons        []string
	seen           map[messagePair]bool
	// queue contains the pairs of imported message types that fields refer to. They are compared in
	// a loop and not recursively, because a chain of such types may be long.
	queue []usedPair
}

type messagePair struct {
	reader, writer *message
}

// usedPair holds two versions of a message type that must be compared. It also holds a field of
// that type, so that errors can say where the type is used.
type usedPair struct {
	messagePair
	by place
}

// place identifies a field and its enclosing message in error text.
type place struct {
	in    *message
	field *field
}

func (p place) String() string {
	return fmt.Sprintf("%s.%.200s (number %d)", p.in, p.field.name, p.field.number)
}

func (p *parsed) Incompatibilities(writer schema.Parsed, comparison schema.Comparison) ([]string, error) {
	r, w := p.file, writer.(*parsed).file
	c := &comparer{Comparison: comparison, includesGroups: r.isEdition || w.isEdition, seen: map[messagePair]bool{}}
	if r.pkg != w.pkg {
		c.refuse("PACKAGE_CHANGED", "the package is %q in the %s schema, but %q in the %s schema", r.pkg, c.Reader, w.pkg, c.Writer)
	}
	c.scopes(r.messages, w.messages)
	for i := 0; i < len(c.queue); i++ {
		used := c.queue[i]
		before := len(c.reasons)
		c.messages(used.reader, used.writer)
		if len(c.reasons) > before {
			c.refuse("FIELD_NAMED_TYPE_CHANGED",
				"the field %s has the type %s, whose definition in the %s schema cannot read that in the %s schema",
				used.by, used.reader, c.Reader, c.Writer)
		}
	}
	if err := c.Budget.Err(); err != nil {
		return nil, err
	}
	return c.reasons, nil
}

func (c *comparer) refuse(errorType, format string, args ...any) {
	if len(c.reasons) < schema.MaxMessages {
		c.reasons = append(c.reasons, errorType+": "+fmt.Sprintf(format, args...))
	}
}

func (c *comparer) hasEnded() bool {
	return len(c.reasons) >= schema.MaxMessages || c.Budget.Err() != nil
}

// proceed charges the comparison's work budget for the given number of declarations. It returns
// false if the budget is used up, or if the comparison has already ended.
func (c *comparer) proceed(declarations int) bool {
	const stepsEach = 4
	return !c.hasEnded() && c.Budget.Spend(stepsEach*(1+declarations))
}

// indexBy builds a map of items by key. If keys are duplicated, the last item wins, as in
// Confluent's registry.
func indexBy[K comparable, T any](items []T, key func(T) K) map[K]T {
	index := make(map[K]T, len(items))
	for _, item := range items {
		index[key(item)] = item
	}
	return index
}

func byNumber(fields []*field) map[int]*field {
	return indexBy(fields, func(f *field) int { return f.number })
}

func (c *comparer) scopes(r, w []*message) {
	if !c.proceed(len(r) + len(w)) {
		return
	}
	name := func(m *message) string { return m.name }
	readers, writers := indexBy(r, name), indexBy(w, name)
	for _, written := range w {
		switch read := readers[written.name]; {
		case writers[written.name] != written:
		case read != nil:
			c.messages(read, written)
		case !written.isMapEntry:
			c.refuse("MESSAGE_REMOVED", "the message %s of the %s schema is missing in the %s schema", written, c.Writer, c.Reader)
		}
	}
}

func (c *comparer) messages(r, w *message) {
	pair := messagePair{r, w}
	if r == w || c.seen[pair] || c.hasEnded() || !c.proceed(r.size()+w.size()) {
		return
	}
	c.seen[pair] = true
	writers := byNumber(c.fieldsOf(w.members))
	c.movesIntoOneofs(r, w, writers)
	c.oneofs(r, w)
	c.plainFields(r, w, writers)
	if c.includesGroups {
		c.scopes(r.nestedTypes(), w.nestedTypes())
	} else {
		c.scopes(r.messages, w.messages)
	}
}

func (c *comparer) fieldsOf(m members) []*field {
	if c.includesGroups {
		return slices.Concat(m.fields, m.groups)
	}
	return m.fields
}

func (m *message) size() int { return len(m.oneofs) + len(m.allFields()) }

// movesIntoOneofs checks the fields that are ordinary fields in the writer's schema, but part of a
// oneof in the reader's. The schemas are incompatible if the writer can set two fields of the same
// oneof at once.
//
// The plain argument maps field numbers to the writer's ordinary fields. movesIntoOneofs deletes
// the fields that it has checked from this map.
func (c *comparer) movesIntoOneofs(r, w *message, plain map[int]*field) {
	wasInOneof := map[int]bool{}
	for _, o := range w.oneofs {
		for _, f := range c.fieldsOf(o.members) {
			wasInOneof[f.number] = true
		}
	}
	for _, o := range r.oneofs {
		var moved, stayed []place
		for _, f := range c.fieldsOf(o.members) {
			if wasInOneof[f.number] {
				stayed = append(stayed, place{r, f})
			} else if plain[f.number] != nil {
				moved = append(moved, place{r, f})
				delete(plain, f.number)
			}
		}
		const format = "the fields %s and %s share the oneof %.200s in the %s schema, but the %s schema can set both"
		switch {
		case len(moved) > 1:
			c.refuse("MULTIPLE_FIELDS_MOVED_TO_ONEOF", format, moved[0], moved[1], o.name, c.Reader, c.Writer)
		case len(moved) == 1 && len(stayed) > 0:
			c.refuse("FIELD_MOVED_TO_EXISTING_ONEOF", format, moved[0], stayed[0], o.name, c.Reader, c.Writer)
		}
	}
}

// oneofs compares the oneofs that have the same name in both messages.
func (c *comparer) oneofs(r, w *message) {
	name := func(o *oneof) string { return o.name }
	readOneofs, writtenOneofs := indexBy(r.oneofs, name), indexBy(w.oneofs, name)
	for _, o := range w.oneofs {
		if readOneofs[o.name] == nil || writtenOneofs[o.name] != o {
			continue
		}
		readers, writers := byNumber(c.fieldsOf(readOneofs[o.name].members)), byNumber(c.fieldsOf(o.members))
		for _, written := range c.fieldsOf(o.members) {
			switch read := readers[written.number]; {
			case writers[written.number] != written:
			case read != nil:
				c.fields(place{r, read}, written)
			default:
				c.refuse("ONEOF_FIELD_REMOVED", "the field %s is in the oneof %.200s in the %s schema, but not in the %s schema",
					place{w, written}, o.name, c.Writer, c.Reader)
			}
		}
	}
}

func (c *comparer) plainFields(r, w *message, writers map[int]*field) {
	const format = "the required field %s of the %s schema is missing in the %s schema"
	readers := byNumber(c.fieldsOf(r.members))
	for _, read := range c.fieldsOf(r.members) {
		switch written := writers[read.number]; {
		case readers[read.number] != read:
		case written != nil:
			c.fields(place{r, read}, written)
		case read.presence == required:
			c.refuse("REQUIRED_FIELD_ADDED", format, place{r, read}, c.Reader, c.Writer)
		}
	}
	for _, written := range c.fieldsOf(w.members) {
		if written.presence == required && writers[written.number] == written && readers[written.number] == nil {
			c.refuse("REQUIRED_FIELD_REMOVED", format, place{w, written}, c.Writer, c.Reader)
		}
	}
}
