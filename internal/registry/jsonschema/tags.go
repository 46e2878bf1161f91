package jsonschema

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/schema"
)

// maxEntityPathBytes limits the length of the property paths that are searched for tags. It bounds
// memory use, because a long name is repeated in the path of every property below it.
const maxEntityPathBytes = 1024

func (p *parsed) Tags() []schema.Tagged {
	if !strings.Contains(p.text, jsontree.TagsKey) {
		return nil
	}
	var tagged []schema.Tagged
	// A property of type object is visited both as a field and as a record. Report its tags only
	// once, for the field.
	seen := map[*jsontree.Value]bool{}
	visitEntities(p.root.source, false, func(path string, isField bool, source *jsontree.Value) {
		if tags := source.Tags(); len(tags) > 0 && !seen[source] {
			seen[source] = true
			tagged = append(tagged, schema.Tagged{Path: path, IsField: isField, Tags: tags})
		}
	})
	return tagged
}

func (p *parsed) WithTags(add, remove []schema.Tagged) (string, error) {
	tree, err := readSchema(p.text, nil)
	if err != nil {
		return "", err
	}
	entities := map[string]*jsontree.Value{}
	for _, change := range slices.Concat(add, remove) {
		entities[strings.TrimPrefix(change.Path, ".")] = nil
	}
	for _, short := range []bool{true, false} {
		visitEntities(tree, short, func(path string, _ bool, source *jsontree.Value) {
			if _, isWanted := entities[path]; isWanted {
				entities[path] = source
			}
		})
	}
	// For each entity, map a tag to true if it is to be kept, and to false if it is to be removed.
	changes := map[*jsontree.Value]*table[bool]{}
	for i, change := range slices.Concat(add, remove) {
		source := entities[strings.TrimPrefix(change.Path, ".")]
		if !source.Is(jsontree.Object) {
			return "", fmt.Errorf("the schema has no entity %.200q that can have tags; a path looks like object.address.object.city",
				change.Path)
		}
		if changes[source] == nil {
			changes[source] = &table[bool]{}
			markTags(changes[source], source.Tags(), true)
		}
		markTags(changes[source], change.Tags, i < len(add))
	}
	for source, tags := range changes {
		source.SetTags(slices.DeleteFunc(tags.names, func(tag string) bool { return !tags.byName[tag] }))
	}
	return compact(tree), nil
}

func markTags(marked *table[bool], tags []string, stays bool) {
	for _, tag := range tags {
		marked.add(tag, stays)
	}
}

// entityWalk visits the objects and properties of a schema that can have tags. It compiles the
// schema again, to include unreferenced definitions.
type entityWalk struct {
	*compiler
	draft draft
	short bool // if true, paths omit the implicit allOf and anyOf nodes
	visit func(path string, isField bool, source *jsontree.Value)
}

func visitEntities(tree *jsontree.Value, short bool, visit func(path string, isField bool, source *jsontree.Value)) {
	// The compiler's work need not be counted against a limit: Parse has already limited the size
	// of the schema, and no $ref is followed.
	w := entityWalk{newCompiler(true, nil), draftOf(tree, draft7), short, visit}
	// The schema's regular expressions are not needed here. Use up the compiler's work budget, so
	// that it skips them.
	exhaust(w.budget)
	w.walk(w.node(tree, w.draft), "")
}

func (w entityWalk) walk(n *node, prefix string) {
	switch {
	case n == nil || len(prefix) > maxEntityPathBytes:
	case n.kind == kindObject:
		w.walkObject(n, prefix+"object")
	case n.kind == kindArray:
		w.walk(n.array.items, prefix+"array.")
	case n.kind == kindNot:
		w.walk(n.parts[0], prefix+"not.")
	case n.kind == kindConditional:
		for i, keyword := range []string{"if", "then", "else"} {
			w.walk(n.parts[i], prefix+"conditional."+keyword+".")
		}
	case n.implicit && w.short:
		for _, part := range n.parts {
			w.walk(part, prefix)
		}
	case n.kind.isCombined():
		for i, part := range inPathOrder(n.parts) {
			w.walk(part, fmt.Sprintf("%s%s.%d.", prefix, strings.ToLower(n.kind.String()), i))
		}
	}
}

func (w entityWalk) walkObject(n *node, path string) {
	w.visit(path, false, n.source)
	for name, property := range n.object.properties.all {
		w.visit(path+"."+name, true, property.source)
		w.walk(property, path+"."+name+".")
	}
	for _, keyword := range []string{"definitions", "$defs"} {
		if definitions := n.source.Get(keyword); definitions != nil {
			for _, m := range definitions.Members {
				w.walk(w.node(m.Value, w.draft), path+"."+keyword+"."+m.Key+".")
			}
		}
	}
}

// inPathOrder sorts the subschemas of an allOf, anyOf or oneOf as Confluent's registry does. Its
// tag paths refer to a subschema by its index in this order, not by its position in the text.
func inPathOrder(parts []*node) []*node {
	keys := map[*node][]string{}
	for _, part := range parts {
		keys[part] = sortKey(part)
	}
	return slices.SortedStableFunc(slices.Values(parts), func(a, b *node) int {
		return cmp.Or(cmp.Compare(a.kind, b.kind), slices.CompareFunc(keys[a], keys[b], jsontree.CompareKeys))
	})
}

func sortKey(n *node) []string {
	key := []string{textOf(n.source, "title"), textOf(n.source, "description")}
	switch {
	case n.kind == kindObject:
		for _, names := range [][]string{n.object.properties.names, n.object.required.names} {
			key = append(key, fmt.Sprintf("%09d", len(names)))
			key = append(key, slices.SortedFunc(slices.Values(names), jsontree.CompareKeys)...)
		}
	case n.kind == kindArray && n.array.items != nil:
		key = append(key, fmt.Sprintf("%02d", n.array.items.kind))
		key = append(key, sortKey(n.array.items)...)
	}
	return key
}
