package metadata

import (
	"slices"
	"strings"
)

// owner is a token that identifies one unfinished Delta. The delta modifies the tree nodes that
// carry its token in place, and copies any other node first. So it copies each node at most once,
// however many records it applies. Images stay immutable, because a delta discards its token before
// it returns its image. A nil owner owns no nodes.
type owner struct{ _ byte } // Values of size zero could share one address.

// node is a node of a radix tree; nil is the empty tree. It has a value, or at least two children.
type node struct {
	key   string // key is a prefix of all keys in this subtree.
	value any
	// labels has one byte for each child, in ascending order: labels[i] is
	// children[i].key[len(key)].
	labels   string
	children []*node
	owner    *owner
}

func (n *node) child(label byte) *node {
	if i := strings.IndexByte(n.labels, label); i >= 0 {
		return n.children[i]
	}
	return nil
}

func (n *node) get(key string) any {
	for n != nil && len(n.key) < len(key) {
		n = n.child(key[len(n.key)])
	}
	if n == nil || n.key != key {
		return nil
	}
	return n.value
}

// ownedBy implements copy-on-write. o identifies the metadata delta that wants to modify n. If that
// delta created n, ownedBy returns n itself. Otherwise it returns a copy that belongs to o.
func (n *node) ownedBy(o *owner) *node {
	if o != nil && n.owner == o {
		return n
	}
	return &node{key: n.key, value: n.value, labels: n.labels, children: slices.Clone(n.children), owner: o}
}

// above returns n if n.key is a prefix of key. Otherwise it returns a new parent of n, whose key is
// the common prefix of n.key and key.
func (n *node) above(o *owner, key string) *node {
	if strings.HasPrefix(key, n.key) {
		return n
	}
	common := 0
	for common < len(key) && key[common] == n.key[common] {
		common++
	}
	return &node{key: n.key[:common], labels: n.key[common : common+1], children: []*node{n}, owner: o}
}

func (n *node) with(o *owner, key string, value any) *node {
	if n == nil {
		return &node{key: key, value: value, owner: o}
	}
	n = n.above(o, key).ownedBy(o)
	depth := len(n.key)
	if depth == len(key) {
		n.value = value
		return n
	}
	i, found := slices.BinarySearch([]byte(n.labels), key[depth])
	if !found {
		n.labels = n.labels[:i] + key[depth:depth+1] + n.labels[i:]
		n.children = slices.Insert(n.children, i, nil)
	}
	n.children[i] = n.children[i].with(o, key, value)
	return n
}

// without removes key from the tree and returns the new root. The key must exist.
func (n *node) without(o *owner, key string) *node {
	n = n.ownedBy(o)
	if len(n.key) == len(key) {
		n.value = nil
	} else {
		i := strings.IndexByte(n.labels, key[len(n.key)])
		n.children[i] = n.children[i].without(o, key)
		if n.children[i] == nil {
			n.labels = n.labels[:i] + n.labels[i+1:]
			n.children = slices.Delete(n.children, i, i+1)
		}
	}
	switch {
	case n.value != nil || len(n.children) > 1:
		return n
	case len(n.children) == 1:
		return n.children[0]
	}
	return nil
}

// walk calls visit, in key order, for each node that has a value and whose key >= first. It stops
// and returns false as soon as visit returns false.
func (n *node) walk(first string, visit func(*node) bool) bool {
	switch {
	case n == nil:
		return true
	case first == "" || n.key >= first:
		first = ""
		if n.value != nil && !visit(n) {
			return false
		}
	case !strings.HasPrefix(first, n.key):
		return true // All keys in this subtree are below the requested range.
	}
	for _, child := range n.children {
		if !child.walk(first, visit) {
			return false
		}
	}
	return true
}

// compareNodes calls visit with both values of each key for which two trees differ; a missing value
// is nil. It stops and returns false as soon as visit returns false.
func compareNodes(a, b *node, visit func(a, b any) bool) bool {
	switch {
	case a == b:
		return true
	case a == nil:
		return b.walk("", func(n *node) bool { return visit(nil, n.value) })
	case b == nil:
		return a.walk("", func(n *node) bool { return visit(n.value, nil) })
	}
	// Give both roots the same key, the common prefix of their keys, by adding a parent where
	// needed. Their children can then be compared pairwise.
	a, b = a.above(nil, b.key), b.above(nil, a.key)
	if a.value != b.value && !visit(a.value, b.value) {
		return false
	}
	for i, child := range a.children {
		if !compareNodes(child, b.child(a.labels[i]), visit) {
			return false
		}
	}
	for i, child := range b.children {
		if a.child(b.labels[i]) == nil && !compareNodes(nil, child, visit) {
			return false
		}
	}
	return true
}
