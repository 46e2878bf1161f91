package avro

import (
	"bytes"
	"slices"
	"strings"
	"unique"

	"gregor/internal/registry/jsontree"
)

// shape is what tells the branches of a union apart in natural JSON.
//
// A branch owns a shape if no other branch of its union has that shape. The decoder writes a value
// bare only if the value's branch owns the value's shape, and the encoder tries the owner first. So
// a value always returns to its branch. Ownership follows from the schema alone, so that a filter
// finds the ordinary values of a branch at the same path in every record.
type shape struct {
	kind  jsontree.Kind
	whole bool                  // true for a number with neither a point nor an exponent
	keys  unique.Handle[string] // the sorted field names of a record
}

var (
	wholeShape    = shape{kind: jsontree.Number, whole: true}
	fractionShape = shape{kind: jsontree.Number}
	stringShape   = shape{kind: jsontree.String}
	mapShape      = shape{kind: jsontree.Object}
)

// noOwner stands for the position of a branch if a shape belongs to no branch, or to several.
const noOwner = -1

func recordShape(keys []string) shape {
	slices.Sort(keys)
	return shape{kind: jsontree.Object, keys: unique.Make(strings.Join(keys, ","))}
}

// shapes returns the shapes that the ordinary values of n have. n must not be a union.
func (n *node) shapes() []shape {
	if n.logical != nil {
		return n.logical.shapes()
	}
	switch n.kind {
	case kindNull:
		return []shape{{kind: jsontree.Null}}
	case kindBoolean:
		return []shape{{kind: jsontree.Bool}}
	case kindInt, kindLong:
		return []shape{wholeShape}
	case kindFloat, kindDouble:
		return []shape{fractionShape}
	case kindArray:
		return []shape{{kind: jsontree.Array}}
	case kindMap:
		return []shape{mapShape}
	case kindRecord:
		return []shape{n.recordShape}
	}
	return []shape{stringShape}
}

// isOptional reports whether the union n has at most one branch besides null.
func (n *node) isOptional() bool {
	return len(n.branches) < 2 || len(n.branches) == 2 && (n.branches[0].kind == kindNull || n.branches[1].kind == kindNull)
}

// assignOwners fills n.owners. All branches of the union n must be defined.
func (n *node) assignOwners() {
	if n.isOptional() {
		return
	}
	hasMap := slices.ContainsFunc(n.branches, func(branch *node) bool { return branch.kind == kindMap })
	n.owners = map[shape]int{}
	for i, branch := range n.branches {
		for _, s := range branch.shapes() {
			if s.kind == jsontree.Object && hasMap { // a map may have the keys of any record
				s = mapShape
			}
			if _, taken := n.owners[s]; taken {
				n.owners[s] = noOwner
			} else {
				n.owners[s] = i
			}
		}
	}
}

// owner returns the position of the branch of the union n that owns a shape, or noOwner.
func (n *node) owner(s shape) int {
	if i, ok := n.owners[s]; ok {
		return i
	}
	return noOwner
}

// ownerOf returns the position of the branch that owns the shape of v, or noOwner.
func (n *node) ownerOf(v *jsontree.Value) int {
	if _, hasMap := n.owners[mapShape]; hasMap || n.isOptional() || !v.Is(jsontree.Object) {
		return n.owner(shape{kind: v.Kind, whole: v.IsInteger()})
	}
	keys := make([]string, len(v.Members))
	for i, m := range v.Members {
		keys[i] = m.Key
	}
	return n.owner(recordShape(keys))
}

// leadsTo reports whether the encoder chooses branch for a bare value that has the given shape.
func (n *node) leadsTo(branch *node, s shape) bool {
	if n.isOptional() {
		return true
	}
	i := n.owner(s)
	return i != noOwner && n.branches[i] == branch
}

// branchNamed returns the position of the branch that the key of a wrapper object names.
func (n *node) branchNamed(key string) (int, bool) {
	i, ok := n.branchPositions[nameIn("", key)]
	return i, ok
}

// bare decodes the value of a union without a wrapper object. If the encoder would not find the
// branch again, bare decodes nothing and returns false.
func (d *decoder) bare(union, branch *node, depth int) bool {
	switch {
	case branch.kind == kindArray || branch.kind == kindBoolean: // no other type has these shapes
	case branch.kind == kindMap:
		if !union.leadsTo(branch, mapShape) || d.firstKeyNamesBranch(union) {
			return false
		}
	case branch.kind == kindRecord && branch.logical == nil:
		if !union.leadsTo(branch, branch.recordShape) || branch.looksLikeWrapper(union) {
			return false
		}
	default:
		return d.bareScalar(union, branch, depth)
	}
	d.value(branch, depth)
	return true
}

// bareScalar is bare for numbers and strings. It judges the decoded text, because a few values do
// not have the ordinary shape of their type: NaN is a string, and a date after 9999 is a number.
func (d *decoder) bareScalar(union, branch *node, depth int) bool {
	start, rest := len(d.out), d.rest
	d.value(branch, depth)
	text := d.out[start:]
	if d.err != nil || text[0] != '{' && union.leadsTo(branch, scalarShape(text)) {
		return true
	}
	d.out = d.out[:start]
	d.rest = rest
	return false
}

func scalarShape(text []byte) shape {
	if text[0] == '"' {
		return stringShape
	}
	return shape{kind: jsontree.Number, whole: !bytes.ContainsAny(text, ".E")}
}

// looksLikeWrapper reports whether the only field of the record n has the name of a branch.
func (n *node) looksLikeWrapper(union *node) bool {
	if len(n.fields) != 1 {
		return false
	}
	_, named := union.branchNamed(n.fields[0].name)
	return named
}

// firstKeyNamesBranch reports whether the map that comes next may look like a wrapper object.
func (d *decoder) firstKeyNamesBranch(union *node) bool {
	ahead := decoder{rest: d.rest}
	if ahead.blockCount() == 0 {
		return false
	}
	_, named := union.branchNamed(string(ahead.take(ahead.long())))
	return named
}
