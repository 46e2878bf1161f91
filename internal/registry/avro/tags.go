package avro

import (
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/lists"
	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/schema"
)

// Tags returns the tagged records and fields, including those in imported records that the schema
// uses.
func (s *parsed) Tags() []schema.Tagged {
	var tagged []schema.Tagged
	for _, record := range recordsOf(s.root, nil) {
		if tags := record.properties.Tags(); len(tags) > 0 {
			tagged = append(tagged, schema.Tagged{Path: record.name.String(), Tags: tags})
		}
		for _, f := range record.fields {
			if tags := f.properties.Tags(); len(tags) > 0 {
				tagged = append(tagged, schema.Tagged{Path: record.name.String() + "." + f.name, IsField: true, Tags: tags})
			}
		}
	}
	return tagged
}

func (s *parsed) WithTags(add, remove []schema.Tagged) (string, error) {
	records := indexRecords(recordsOf(s.root, s.imported))
	added, err := records.group(add)
	if err != nil {
		return "", err
	}
	removed, err := records.group(remove)
	if err != nil {
		return "", err
	}
	p := newPrinter(s.imported)
	p.newProperties = map[*annotations]*jsontree.Value{}
	for a := range added {
		p.newProperties[a] = retag(a.properties, added[a], nil)
	}
	for a := range removed {
		p.newProperties[a] = retag(a.properties, added[a], removed[a])
	}
	return p.text(s.root)
}

// recordsOf returns the Avro record types that are reachable from root, in breadth-first order. It
// does not enter the types listed in the skipped argument.
func recordsOf(root *node, skipped []*node) []*node {
	seen := lists.Set(skipped)
	var records []*node
	for queue := []*node{root}; len(queue) > 0; queue = queue[1:] {
		n := queue[0]
		if n == nil || n.kind.isPrimitive() || seen[n] {
			continue
		}
		seen[n] = true
		if n.kind == kindRecord {
			records = append(records, n)
		}
		queue = append(queue, n.element)
		queue = append(queue, n.branches...)
		for _, f := range n.fields {
			queue = append(queue, f.typ)
		}
	}
	return records
}

// recordIndex finds Avro record types by full name or by simple name. If several types have the
// same simple name, it finds the one nearest to the root of the schema.
type recordIndex map[name]*node

func indexRecords(records []*node) recordIndex {
	index := recordIndex{}
	for _, record := range records {
		index[record.name] = record
		if short := (name{simple: record.name.simple}); index[short] == nil {
			index[short] = record
		}
	}
	return index
}

// group resolves the path of each entity, and collects the tags for each record or field.
func (index recordIndex) group(entities []schema.Tagged) (map[*annotations][]string, error) {
	tags := map[*annotations][]string{}
	for _, entity := range entities {
		a := index.find(entity)
		if a == nil {
			return nil, fmt.Errorf(
				"the schema defines nothing at the path %.200q; write RECORD for sr_record, and RECORD.FIELD for sr_field", entity.Path)
		}
		tags[a] = append(tags[a], entity.Tags...)
	}
	return tags, nil
}

func (index recordIndex) find(entity schema.Tagged) *annotations {
	path := nameIn("", strings.TrimPrefix(entity.Path, "."))
	if !entity.IsField {
		if record := index[path]; record != nil {
			return &record.annotations
		}
		return nil
	}
	if record := index[nameIn("", path.space)]; record != nil && record.field(path.simple) != nil {
		return &record.field(path.simple).annotations
	}
	return nil
}

// retag returns a copy of properties with the given tags added and removed.
func retag(properties *jsontree.Value, add, remove []string) *jsontree.Value {
	removed := lists.Set(remove)
	tags := lists.Distinct(append(properties.Tags(), add...))
	tags = slices.DeleteFunc(tags, func(tag string) bool { return removed[tag] })
	changed := newObject()
	setAll(changed, properties)
	changed.SetTags(tags)
	return changed
}
