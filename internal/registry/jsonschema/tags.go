package jsonschema

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/schema"
)

const (
	tagsKeyword = "confluent:tags"
	// maxEntityPathBytes keeps a long name from being repeated in the paths of all the properties below it.
	maxEntityPathBytes = 1024
)

func (p *parsed) Tags() []schema.Tagged {
	if !strings.Contains(p.text, tagsKeyword) {
		return nil
	}
	var tagged []schema.Tagged
	seen := map[*jsontree.Value]bool{} // The tags of a property that is an object are those of the field.
	visitEntities(p.root.source, false, func(path string, isField bool, source *jsontree.Value) {
		if tags := tagsOf(source); len(tags) > 0 && !seen[source] {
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
	changes := map[*jsontree.Value]*table[bool]{} // whether each tag stays
	for i, change := range slices.Concat(add, remove) {
		source := entities[strings.TrimPrefix(change.Path, ".")]
		if !source.Is(jsontree.Object) {
			return "", fmt.Errorf("the schema has no entity %.200q that can have tags; a path looks like object.address.object.city", change.Path)
		}
		if changes[source] == nil {
			changes[source] = &table[bool]{}
			markTags(changes[source], tagsOf(source), true)
		}
		markTags(changes[source], change.Tags, i < len(add))
	}
	for source, tags := range changes {
		setTags(source, slices.DeleteFunc(tags.names, func(tag string) bool { return !tags.byName[tag] }))
	}
	return compact(tree), nil
}

func markTags(marked *table[bool], tags []string, stays bool) {
	for _, tag := range tags {
		marked.add(tag, stays)
	}
}

func tagsOf(source *jsontree.Value) []string {
	var tags nameSet
	if list := source.Get(tagsKeyword); list != nil {
		for _, tag := range list.Items {
			if tag.Is(jsontree.String) {
				tags.add(tag.Text, struct{}{})
			}
		}
	}
	return tags.names
}

func setTags(source *jsontree.Value, tags []string) {
	if len(tags) == 0 {
		source.Delete(tagsKeyword)
		return
	}
	source.Set(tagsKeyword, jsontree.NewStrings(tags))
}

// entityWalk goes through the objects and properties of one text. It compiles the text again, with the definitions that nothing uses.
type entityWalk struct {
	*compiler
	draft draft
	short bool // implicit combinations are left out of the paths
	visit func(path string, isField bool, source *jsontree.Value)
}

func visitEntities(tree *jsontree.Value, short bool, visit func(path string, isField bool, source *jsontree.Value)) {
	// This needs no meter: Parse has limited the values, and no $ref is followed.
	w := entityWalk{newCompiler(true, nil), draftOf(tree, draft7), short, visit}
	exhaust(w.budget) // so that no pattern is compiled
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

// inPathOrder sorts the parts of a combination as Confluent numbers them, which is not as the text does.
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
