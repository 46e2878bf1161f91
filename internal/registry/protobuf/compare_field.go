package protobuf

import "cmp"

// fields compares the reader's field at.field with w, the writer's field of the same number.
func (c *comparer) fields(at place, w *field) {
	const format = "the field %s is %.200s in the %s schema, but %.200s in the %s schema"
	r := at.field
	if errorType := c.fieldTypes(at, r, w); errorType != "" {
		c.refuse(errorType, format, at, describedType{r}, c.Reader, describedType{w}, c.Writer)
		return
	}
	// A proto3 field without a label is compatible with every label.
	if r.isPackable() && r.presence != w.presence && r.presence != "" && w.presence != "" {
		c.refuse("FIELD_NUMERIC_LABEL_CHANGED", format, at, r.presence, c.Reader, w.presence, c.Writer)
	}
}

// fieldTypes returns "" if the types of two fields are compatible. Otherwise it returns Confluent's
// name for the incompatibility, such as "FIELD_KIND_CHANGED".
func (c *comparer) fieldTypes(at place, r, w *field) string {
	switch {
	case r.isDelimited != w.isDelimited:
		return "FIELD_KIND_CHANGED"
	case r.entry == nil && w.entry == nil:
		return c.types(at, &r.typ, &w.typ)
	case r.entry == nil || w.entry == nil:
		return "FIELD_KIND_CHANGED"
	}
	keys := c.types(at, &r.entry.fields[0].typ, &w.entry.fields[0].typ)
	values := c.types(at, &r.entry.fields[1].typ, &w.entry.fields[1].typ)
	return cmp.Or(keys, values)
}

func (c *comparer) types(at place, r, w *typeName) string {
	read, written := r.scalar().encoding, w.scalar().encoding
	switch {
	case (read == notScalar) != (written == notScalar):
		return "FIELD_KIND_CHANGED"
	case read != written:
		return "FIELD_SCALAR_KIND_CHANGED"
	case read == notScalar && !c.isSameMessage(at, r, w):
		return "FIELD_NAMED_TYPE_CHANGED"
	}
	return ""
}

// isSameMessage reports whether two message types have the same name, ignoring their packages. If
// either type comes from an imported file, it queues the two definitions for a later comparison.
// Other types need no queueing, because the comparer visits every message in the schemas' own
// files.
func (c *comparer) isSameMessage(at place, r, w *typeName) bool {
	if r.message == nil || w.message == nil {
		return c.Budget.Spend(len(r.written)/maxNameBytes) && r.written == w.written
	}
	if r.message.localName() != w.message.localName() {
		return false
	}
	if r.file.path != "" || w.file.path != "" {
		c.queue = append(c.queue, usedPair{messagePair{r.message, w.message}, at})
	}
	return true
}

// describedType formats the type of a field for error text. It uses full names, because the same
// short name may mean different types.
type describedType struct {
	of *field
}

func (d describedType) String() string {
	switch f := d.of; {
	case f.entry != nil:
		return "a map from " + describedType{f.entry.fields[0]}.String() + " to " + describedType{f.entry.fields[1]}.String()
	case f.isDelimited:
		return "the delimited message " + f.typ.fullName[1:]
	case f.typ.message != nil:
		return "the message " + f.typ.fullName[1:]
	case f.typ.enum != nil:
		return "the enum " + f.typ.fullName[1:]
	}
	return d.of.typ.written
}
