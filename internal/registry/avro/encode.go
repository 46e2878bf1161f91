package avro

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"gregor/internal/base/words"
	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/schema"
)

const (
	stepsPerMisfit = 10 // a branch that was tried in vain
	// strconv takes a thousand times longer for some numbers, such as 5e-324. They have an exponent, or very many digits.
	stepsPerSlowNumber = 200
	longestQuickNumber = 30
)

// Encode reads Avro's JSON encoding. Beyond that, a field with a default may be left out, and the value of a union needs no wrapper if
// it fits only one branch.
func (s *parsed) Encode(json []byte, _ string) ([]byte, []int, error) {
	if len(json) > schema.MaxDecodedBytes {
		return nil, nil, fmt.Errorf("the document is larger than %s", words.Size(schema.MaxDecodedBytes))
	}
	document, err := jsontree.Parse(string(json), jsontree.Syntax{NonFinite: true})
	if err != nil {
		return nil, nil, err
	}
	e := encoder{out: []byte{}, budget: schema.NewBudget()} // nil would be a tombstone
	if err := e.value(s.root, document, place{}); err != nil {
		return nil, nil, fmt.Errorf("the document does not fit the Avro schema: %w", err)
	}
	if s.root.kind == kindBytes { // see Decode
		_, lengthBytes := binary.Varint(e.out)
		return e.out[lengthBytes:], nil, nil
	}
	return e.out, nil, nil
}

// encoder counts its work, because defaults and the search for branches can both make it exponential.
type encoder struct {
	out       []byte
	budget    *schema.Budget
	exhausted bool
}

// place is where a value is in the document.
type place struct {
	depth     int
	inDefault bool // unions have no wrapper there, and the first branch that fits counts
}

func (at place) inside() place { return place{at.depth + 1, at.inDefault} }

func (e *encoder) value(n *node, v *jsontree.Value, at place) error {
	if at.depth > schema.MaxDepth || len(e.out) > schema.MaxDecodedBytes || !e.budget.Spend(stepsFor(v)) {
		e.exhausted = true
		return misfitf("the value is too large, too deep or too costly to encode; write out defaults, and wrap the values of unions")
	}
	if n.kind == kindUnion {
		return e.union(n, v, at)
	}
	if !n.kind.takesData(v) {
		return misfitf("expected %s, but found %s", n, v.Kind)
	}
	switch n.kind {
	case kindBoolean:
		e.boolean(v.Bool)
	case kindInt, kindLong:
		return e.integer(n.kind, v)
	case kindFloat, kindDouble:
		return e.floating(n.kind, v.Text)
	case kindString:
		e.string(v.Text)
	case kindBytes, kindFixed:
		return e.bytes(n, v.Text)
	case kindEnum:
		return e.symbol(n, v.Text)
	case kindArray, kindMap:
		return e.block(n.element, v, at.inside())
	case kindRecord:
		return e.record(n, v, at.inside())
	}
	return nil
}

func stepsFor(v *jsontree.Value) int {
	steps := 1 + len(v.Text)/bytesPerStep
	if v.Is(jsontree.Number) && (len(v.Text) > longestQuickNumber || strings.ContainsAny(v.Text, "eE")) {
		steps += stepsPerSlowNumber
	}
	return steps
}

func (k kind) takesData(v *jsontree.Value) bool {
	return k.takes(v.Kind) || k.isFloating() && namesNonFinite(v.Text)
}

func (e *encoder) union(n *node, v *jsontree.Value, at place) error {
	if len(v.Members) == 1 && !at.inDefault {
		wrapper := v.Members[0]
		e.budget.Spend(len(wrapper.Key) / bytesPerStep)
		if i, ok := n.branchPositions[nameIn("", wrapper.Key)]; ok {
			e.count(i)
			return e.value(n.branches[i], wrapper.Value, at.inside())
		}
	}
	return e.unwrapped(n, v, at)
}

// unwrapped writes v as the one branch that it fits.
func (e *encoder) unwrapped(union *node, v *jsontree.Value, at place) error {
	e.budget.Spend(len(union.branches))
	var found *node
	var misfits []error
	for i, branch := range union.branches {
		if !branch.kind.takesData(v) {
			continue
		}
		start := len(e.out)
		e.count(i)
		switch err := e.value(branch, v, at); {
		case e.exhausted || err == nil && at.inDefault:
			return err
		case err != nil:
			e.budget.Spend(stepsPerMisfit)
			e.out = e.out[:start]
			misfits = append(misfits, err)
		case found != nil:
			return misfitf("the value fits both %s and %s; choose one, as in {%q: VALUE}", found, branch, found.name)
		default:
			found = branch
		}
	}
	switch {
	case found != nil:
		return nil
	case len(misfits) == 1:
		return misfits[0]
	}
	return misfitf(`found %s that fits no type of the union; to choose one, write {"TYPE": VALUE} with its full name`, v.Kind)
}

func (e *encoder) record(n *node, v *jsontree.Value, at place) error {
	for _, m := range v.Members {
		e.budget.Spend(1 + len(m.Key)/bytesPerStep)
		if n.field(m.Key) == nil && !at.inDefault {
			return misfitf("the %s has no field %.100q", n, m.Key)
		}
	}
	for _, f := range n.fields {
		if err := e.field(f, v.Get(f.name), at); err != nil {
			return inField(f, err)
		}
	}
	return nil
}

func (e *encoder) field(f *field, v *jsontree.Value, at place) error {
	if v != nil {
		return e.value(f.typ, v, at)
	}
	if f.defaultValue == nil {
		return misfitf("the value is missing, and there is no default")
	}
	at.inDefault = true
	return e.value(f.typ, f.defaultValue, at)
}

// block writes the items of an array or the members of a map.
func (e *encoder) block(element *node, v *jsontree.Value, at place) error {
	if count := len(v.Items) + len(v.Members); count > 0 {
		e.count(count)
	}
	for _, item := range v.Items {
		if err := e.value(element, item, at); err != nil {
			return err
		}
	}
	for _, m := range v.Members {
		e.budget.Spend(len(m.Key) / bytesPerStep)
		e.string(m.Key)
		if err := e.value(element, m.Value, at); err != nil {
			return err
		}
	}
	e.count(0)
	return nil
}

func (e *encoder) boolean(b bool) {
	if b {
		e.out = append(e.out, 1)
	} else {
		e.out = append(e.out, 0)
	}
}

// integer also takes a whole number that is written as 1.0 or 1e3, as far as a double is exact.
func (e *encoder) integer(k kind, v *jsontree.Value) error {
	n, ok := v.Int(64)
	if !ok {
		f := v.Float()
		n = int64(f)
		ok = f == math.Trunc(f) && math.Abs(f) < 1<<53
	}
	if !ok || k == kindInt && n != int64(int32(n)) {
		return misfitf("%.100s is not a whole number of %d bits", v.Text, k.bits())
	}
	e.out = binary.AppendVarint(e.out, n)
	return nil
}

func (e *encoder) floating(k kind, text string) error {
	f, err := strconv.ParseFloat(text, k.bits())
	if err != nil {
		return misfitf("%.100s is too large for a %s", text, k)
	}
	if math.IsNaN(f) {
		f = math.Float64frombits(0x7FF8 << 48) // Java's NaN, so that equal keys have equal bytes
	}
	if k == kindFloat {
		e.out = binary.LittleEndian.AppendUint32(e.out, math.Float32bits(float32(f)))
	} else {
		e.out = binary.LittleEndian.AppendUint64(e.out, math.Float64bits(f))
	}
	return nil
}

func (e *encoder) bytes(n *node, text string) error {
	size := utf8.RuneCountInString(text)
	if n.kind == kindBytes {
		e.count(size)
	} else if size != n.size {
		return misfitf("the %s has the size %d, but the string has the length %d", n, n.size, size)
	}
	for _, r := range text {
		if r > unicode.MaxLatin1 {
			return misfitf(`%q is not a byte; write bytes as the characters \u0000 to \u00FF`, r)
		}
		e.out = append(e.out, byte(r))
	}
	return nil
}

func (e *encoder) symbol(n *node, symbol string) error {
	i, ok := n.positions[symbol]
	if !ok {
		return misfitf("the %s has no symbol %.100q", n, symbol)
	}
	e.count(i)
	return nil
}

func (e *encoder) string(s string) {
	e.count(len(s))
	e.out = append(e.out, s...)
}

// count writes a length or an index.
func (e *encoder) count(n int) { e.out = binary.AppendVarint(e.out, int64(n)) }
