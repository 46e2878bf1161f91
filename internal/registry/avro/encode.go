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
	stepsPerMismatch     = 10 // the cost of trying a union branch that does not match
	stepsPerLogicalValue = 5
	digitsPerStep        = 4 // of a decimal
	// stepsPerSlowNumber is charged for a number that has an exponent or is longer than
	// longestQuickNumber. strconv parses some of these, such as 5e-324, a thousand times more
	// slowly than usual.
	stepsPerSlowNumber = 200
	longestQuickNumber = 30
)

// Encode converts Avro's JSON encoding to Avro data. It accepts three extensions: a field with a
// default may be omitted, a union's value needs no wrapper object if it matches only one branch,
// and a decimal may be a number.
func (s *parsed) Encode(json []byte, _ string) ([]byte, []int, error) {
	return s.encode(json, &encoder{})
}

// EncodeWithWarning is like Encode. The warning is not empty if the bytes of a decimal spell
// another number than the decimal.
func (s *parsed) EncodeWithWarning(json []byte) (data []byte, warning string, err error) {
	var e encoder
	data, _, err = s.encode(json, &e)
	return data, e.warning, err
}

// EncodeNatural converts natural JSON to Avro data. It also accepts what Encode accepts, except for
// a string of bytes that could be a typed decimal, UUID or duration.
func (s *parsed) EncodeNatural(json []byte, _ string) ([]byte, []int, error) {
	return s.encode(json, &encoder{natural: true})
}

func (s *parsed) encode(json []byte, e *encoder) ([]byte, []int, error) {
	if len(json) > schema.MaxDecodedBytes {
		return nil, nil, fmt.Errorf("the document is larger than %s", words.Size(schema.MaxDecodedBytes))
	}
	document, err := jsontree.Parse(string(json), jsontree.Syntax{NonFinite: true})
	if err != nil {
		return nil, nil, err
	}
	// out must not be nil even if nothing is written, because a nil value is a tombstone.
	e.out = []byte{}
	e.budget = schema.NewBudget()
	if err := e.value(s.root, document, place{}); err != nil {
		return nil, nil, fmt.Errorf("the document does not fit the Avro schema: %w", err)
	}
	// If the whole schema is just "bytes", the record holds the raw bytes, so drop the length
	// prefix.
	if s.root.kind == kindBytes {
		_, lengthBytes := binary.Varint(e.out)
		return e.out[lengthBytes:], nil, nil
	}
	return e.out, nil, nil
}

// encoder converts JSON to Avro data. It has a budget, because expanding defaults and trying union
// branches can both take exponential time.
type encoder struct {
	out       []byte
	budget    *schema.Budget
	exhausted bool
	natural   bool
	warning   string // about the first value that may not mean what its writer thinks
}

// place describes the position of a value in the JSON document.
type place struct {
	depth int
	// inDefault is true inside a field's default, where union values have no wrapper and the first
	// matching branch is used.
	inDefault bool
}

func (at place) inside() place { return place{at.depth + 1, at.inDefault} }

func (e *encoder) value(n *node, v *jsontree.Value, at place) error {
	if at.depth > schema.MaxDepth || len(e.out) > schema.MaxDecodedBytes || !e.budget.Spend(stepsFor(v)) {
		return e.giveUp()
	}
	switch {
	case n.kind == kindUnion:
		return e.union(n, v, at)
	case n.logical != nil && !at.inDefault: // a default is always a value of the underlying type
		return e.logical(n, v, at)
	}
	return e.underlying(n, v, at)
}

func (e *encoder) giveUp() error {
	e.exhausted = true
	return mismatchf("the value is too large, too deep or too costly to encode; write out defaults, and wrap the values of unions")
}

// underlying is like value, but ignores the logical type of n.
func (e *encoder) underlying(n *node, v *jsontree.Value, at place) error {
	if !n.kind.acceptsData(v) {
		return mismatchf("expected %s, but found %s", n, v.Kind)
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

func (k kind) acceptsData(v *jsontree.Value) bool {
	return k.accepts(v.Kind) || k.isFloating() && namesNonFinite(v.Text)
}

func (e *encoder) union(n *node, v *jsontree.Value, at place) error {
	if len(v.Members) == 1 && !at.inDefault {
		wrapper := v.Members[0]
		e.budget.Spend(len(wrapper.Key) / bytesPerStep)
		if i, ok := n.branchNamed(wrapper.Key); ok {
			e.count(i)
			return e.value(n.branches[i], wrapper.Value, at.inside())
		}
	}
	return e.unwrapped(n, v, at)
}

// unwrapped encodes a union value that does not name its branch, such as 5 instead of {"int": 5}.
// In natural JSON, the owner of the value's shape is used if it matches. In a field's default, the
// first matching branch is used. Otherwise the value must match exactly one branch.
func (e *encoder) unwrapped(union *node, v *jsontree.Value, at place) error {
	var mismatches []error
	owner := noOwner
	if e.natural && !at.inDefault {
		e.spendOnKeys(v)
		owner = union.ownerOf(v)
	}
	if owner != noOwner {
		err := e.tryBranch(union, owner, v, at)
		if err == nil || e.exhausted {
			return err
		}
		mismatches = append(mismatches, err)
	}
	e.budget.Spend(len(union.branches))
	var found *node
	for i, branch := range union.branches {
		if i == owner || !e.mayFit(union, branch, v) {
			continue
		}
		switch err := e.tryBranch(union, i, v, at); {
		case e.exhausted || err == nil && at.inDefault:
			return err
		case err != nil:
			mismatches = append(mismatches, err)
		case found != nil:
			return mismatchf("the value fits both %s and %s; choose one, as in {%q: VALUE}", found, branch, found.name)
		default:
			found = branch
		}
	}
	switch {
	case found != nil:
		return nil
	case len(mismatches) == 1 || owner != noOwner:
		return mismatches[0]
	}
	return mismatchf(`found %s that fits no type of the union; to choose one, write {"TYPE": VALUE} with its full name`, v.Kind)
}

// mayFit reports whether a branch is worth trying for a bare value. In Avro's JSON, a decimal does
// not compete for a number with the other branches.
func (e *encoder) mayFit(union, branch *node, v *jsontree.Value) bool {
	return branch.kind.acceptsData(v) || branch.logical != nil && !v.Is(jsontree.Null) && (e.natural || union.isOptional())
}

// tryBranch encodes v as the branch at position i. If v does not match, nothing is written.
func (e *encoder) tryBranch(union *node, i int, v *jsontree.Value, at place) error {
	start := len(e.out)
	e.count(i)
	err := e.value(union.branches[i], v, at)
	if err != nil {
		e.budget.Spend(stepsPerMismatch)
		e.out = e.out[:start]
	}
	return err
}

func (e *encoder) spendOnKeys(v *jsontree.Value) {
	for _, m := range v.Members {
		e.budget.Spend(1 + len(m.Key)/bytesPerStep)
	}
}

func (e *encoder) record(n *node, v *jsontree.Value, at place) error {
	for _, m := range v.Members {
		e.budget.Spend(1 + len(m.Key)/bytesPerStep)
		if n.field(m.Key) == nil && !at.inDefault {
			return mismatchf("the %s has no field %.100q", n, m.Key)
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
		return mismatchf("the value is missing, and there is no default")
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

// integer encodes an int or long. It also accepts whole numbers written like 1.0 or 1e3, within the
// range where a double is exact.
func (e *encoder) integer(k kind, v *jsontree.Value) error {
	n, ok := v.Int(64)
	if !ok {
		f := v.Float()
		n = int64(f)
		ok = f == math.Trunc(f) && math.Abs(f) < 1<<53
	}
	if !ok || !k.holds(n) {
		return mismatchf("%.100s is not a whole number of %d bits", v.Text, k.bits())
	}
	e.out = binary.AppendVarint(e.out, n)
	return nil
}

func (e *encoder) floating(k kind, text string) error {
	f, err := strconv.ParseFloat(text, k.bits())
	if err != nil {
		return mismatchf("%.100s is too large for a %s", text, k)
	}
	if math.IsNaN(f) {
		// Use Java's bit pattern for NaN, so that a record key has the same bytes as from a Java
		// producer.
		f = math.Float64frombits(0x7FF8 << 48)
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
		return mismatchf("the %s has the size %d, but the string has the length %d", n, n.size, size)
	}
	for _, r := range text {
		if r > unicode.MaxLatin1 {
			return mismatchf(`%q is not a byte; write bytes as the characters \u0000 to \u00FF`, r)
		}
		e.out = append(e.out, byte(r))
	}
	return nil
}

func (e *encoder) symbol(n *node, symbol string) error {
	i, ok := n.positions[symbol]
	if !ok {
		return mismatchf("the %s has no symbol %.100q", n, symbol)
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
