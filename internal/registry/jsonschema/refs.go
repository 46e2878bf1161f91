package jsonschema

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/schema"
)

// index contains everything that a $ref can refer to. URIs are only lookup keys, and are never
// fetched.
type index struct {
	documents []*resource // the schema itself, followed by its imports
	resources map[string]*resource
	around    map[*jsontree.Value]*resource // maps the value of each $ref to its enclosing resource
}

// resource is a whole schema document, or a subschema with its own $id.
type resource struct {
	name     string // the reference name, if this resource is an import
	address  string
	root     *jsontree.Value
	anchors  table[*jsontree.Value]
	draft    draft
	document *resource
}

type reference struct {
	node    *node
	keyword string
	address *jsontree.Value
}

// unnamedAddress is the base URI of a schema without an $id.
const unnamedAddress = "schema://registry/"

func (c *compiler) addDocuments(tree *jsontree.Value, imports []schema.Import) error {
	main := &resource{address: unnamedAddress, root: tree, draft: draftOf(tree, draft7)}
	c.addDocument(main)
	for _, imported := range imports {
		root, err := readSchema(imported.Text, c.meter)
		if err != nil {
			return fmt.Errorf("the reference %s: %w", imported.Name, err)
		}
		address := c.absolute(main.address, imported.Name)
		c.addDocument(&resource{name: imported.Name, address: address, root: root, draft: draftOf(root, main.draft)})
	}
	return nil
}

func (c *compiler) addDocument(d *resource) {
	d.document = d
	c.documents = append(c.documents, d)
	c.resources[d.address] = d
	c.scan(d.root, d)
}

// absolute resolves address against base, and drops its fragment. An address that is not a valid
// URL is not resolved.
func (c *compiler) absolute(base, address string) string {
	address, _, _ = strings.Cut(address, "#")
	if !c.budget.Spend(len(base) + len(address)) {
		return address
	}
	resolved, err := url.Parse(base)
	if err == nil {
		resolved, err = resolved.Parse(address)
	}
	if err != nil {
		return address
	}
	return resolved.String()
}

// scan indexes the ids and anchors in v. It also descends into unknown keywords, because users keep
// schemas in places such as components/schemas.
func (c *compiler) scan(v *jsontree.Value, in *resource) {
	for _, item := range v.Items {
		c.scan(item, in)
	}
	in = c.identify(v, in)
	for _, m := range v.Members {
		switch m.Key {
		case "const", "enum", "default", "examples":
		case "$ref", "$dynamicRef", "$recursiveRef":
			c.around[m.Value] = in
		case "$anchor", "$dynamicAnchor":
			in.anchors.add(m.Value.Text, v)
		case "properties", "patternProperties", "definitions", "$defs", "dependencies", "dependentSchemas":
			for _, named := range m.Value.Members {
				c.scan(named.Value, in)
			}
		default:
			c.scan(m.Value, in)
		}
	}
}

// identify adds the $id of the schema v, if any, to the index. If the $id gives a subschema its own
// base URI, it returns a new resource for v. Otherwise it returns the enclosing resource.
func (c *compiler) identify(v *jsontree.Value, in *resource) *resource {
	address, anchor, _ := strings.Cut(textOf(v, in.draft.idKeyword()), "#")
	hiddenByRef := in.draft < draft2020 && v.Get("$ref") != nil && v != in.root
	if address != "" && !hiddenByRef {
		address = c.absolute(in.address, address)
		if v != in.root {
			in = &resource{root: v, draft: in.draft, document: in.document}
		}
		in.address = address
		c.resources[address] = cmp.Or(c.resources[address], in)
	}
	if anchor != "" {
		in.anchors.add(anchor, v)
	}
	return in
}

// link resolves every reference to its target node. Compiling a target may append further
// references to c.refs.
func (c *compiler) link() {
	for i := 0; i < len(c.refs); i++ {
		ref := c.refs[i]
		if target := c.target(ref); target != nil {
			ref.node.parts = []*node{target}
		} else {
			c.fail(ref.address, "is %.200q, which is neither in this schema nor in its references; files and URLs are never read, so "+
				"correct it, or register that schema and list it under references", ref.address.Text)
		}
	}
	for _, ref := range c.refs {
		shorten(ref.node)
	}
}

// shorten points every $ref in a chain of references directly at the final target. If the chain is
// a cycle, one reference is left without a target, and the others point to it.
func shorten(n *node) {
	var chain []*node
	for n.kind == kindRef && n.parts != nil {
		next := n.parts[0]
		n.parts = nil
		chain = append(chain, n)
		n = next
	}
	for _, ref := range chain {
		if ref != n {
			ref.parts = []*node{n}
		}
	}
}

func (c *compiler) target(ref reference) *node {
	main := c.documents[0]
	address, fragment, _ := strings.Cut(ref.address.Text, "#")
	if unescaped, err := url.PathUnescape(fragment); err == nil {
		fragment = unescaped
	}
	in := cmp.Or(c.around[ref.address], main)
	if address != "" {
		// Resolve the address against the enclosing schema's base URI, and then against the main
		// schema's. The second lookup finds imports, because even indirect imports are indexed
		// relative to the main schema.
		in = cmp.Or(c.resources[c.absolute(in.address, address)], c.resources[c.absolute(main.address, address)])
	}
	if in == nil {
		return c.metaschema(ref.address.Text)
	}
	v := in.find(fragment)
	if v == nil && in.draft < draft2020 {
		// Fall back to the whole document. Some generators give every property an $id, but still
		// expect "#/definitions/..." to start at the document's root.
		v = in.document.find(fragment)
	}
	if v == nil {
		return nil
	}
	// JSON Schema lets any enclosing schema redirect a dynamic reference, by defining the same
	// anchor. This package resolves references before validation, when the main schema is the only
	// one known to enclose them. So only the main schema can redirect a reference.
	if outer := main.find(fragment); ref.isDynamicAt(v, fragment) && ref.isDynamicAt(outer, fragment) {
		return c.node(outer, main.draft)
	}
	return c.node(v, in.draft)
}

func (ref reference) isDynamicAt(v *jsontree.Value, fragment string) bool {
	if ref.keyword == "$recursiveRef" {
		anchor := v.Get("$recursiveAnchor")
		return anchor != nil && anchor.Bool
	}
	return ref.keyword == "$dynamicRef" && fragment != "" && textOf(v, "$dynamicAnchor") == fragment
}

func (r *resource) find(fragment string) *jsontree.Value {
	v := cmp.Or(follow(r.root, fragment), r.anchors.byName[fragment])
	if name, ok := strings.CutPrefix(fragment, "/$defs/"); ok && v == nil {
		// Like Confluent's registry, fall back from $defs to definitions.
		return follow(r.root, "/definitions/"+name)
	}
	return v
}

// metaschema resolves a reference to the metaschema of a JSON Schema draft. Instead of the real
// metaschema, it returns a schema that accepts any object or boolean. It returns nil if address is
// not the URI of a metaschema.
func (c *compiler) metaschema(address string) *node {
	if _, ok := draftAt(address); !ok {
		return nil
	}
	source := &jsontree.Value{Kind: jsontree.Object}
	source.Set("type", jsontree.NewStrings([]string{"object", "boolean"}))
	return c.node(source, draft7)
}
