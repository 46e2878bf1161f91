package avro

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/javafloat"
	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/schema"
)

// bytesPerStep is the number of bytes read or written for which one step of a schema.Budget is
// charged.
const bytesPerStep = 8

// nameBytesPerStep is how many bytes of a name can be looked up or compared for one step of a
// schema.Budget.
const nameBytesPerStep = 32

// unquoteNumber converts a quoted default of a float or double field, such as "1.5", to a number.
// It returns any other default unchanged.
func unquoteNumber(typ *node, v *jsontree.Value) *jsontree.Value {
	if !typ.kind.isFloating() || !v.Is(jsontree.String) {
		return v
	}
	text := strings.TrimSpace(v.Text)
	f, err := strconv.ParseFloat(strings.TrimRight(text, "fFdD"), 64)
	if err != nil || !isFinite(f) && !namesNonFinite(strings.TrimPrefix(text, "+")) {
		return v
	}
	return newFloat(f, 64)
}

func newFloat(f float64, bits int) *jsontree.Value {
	return &jsontree.Value{Kind: jsontree.Number, Text: javafloat.Format(f, bits)}
}

func isFinite(f float64) bool { return !math.IsNaN(f) && !math.IsInf(f, 0) }

func namesNonFinite(text string) bool {
	return text == "NaN" || text == "Infinity" || text == "-Infinity"
}

// accepts reports whether a JSON value of the given kind can represent an Avro value of kind k,
// which must not be a union.
func (k kind) accepts(json jsontree.Kind) bool {
	switch k {
	case kindNull:
		return json == jsontree.Null
	case kindBoolean:
		return json == jsontree.Bool
	case kindInt, kindLong, kindFloat, kindDouble:
		return json == jsontree.Number
	case kindArray:
		return json == jsontree.Array
	case kindMap, kindRecord:
		return json == jsontree.Object
	}
	return json == jsontree.String
}

func checkDefaults(records []*node, meter *schema.Meter) error {
	c := defaultChecker{budget: schema.NewBudget()}
	defer meter.AddSpent(c.budget)
	for _, record := range records {
		for _, f := range record.fields {
			if f.defaultValue == nil || c.fits(f.typ, f.defaultValue, 0) {
				continue
			}
			if c.exhausted {
				return fmt.Errorf("%s: field %q: the default contains itself, or is too costly to check; make it simpler", record, f.name)
			}
			written := f.defaultValue.Print(jsontree.Style{BigDecimal: true})
			return fmt.Errorf("%s: field %q: the default %.100s is not a value of the field's type, %s", record, f.name, written, f.typ)
		}
	}
	return nil
}

// defaultChecker validates field defaults as Avro's Java library does. Its rules for defaults are
// lax: any string is a valid enum symbol or fixed value, and a record may have unknown fields.
//
// The default of a record may omit fields, which then take their own defaults. So a short default
// can expand exponentially, or forever. The budget limits that work.
type defaultChecker struct {
	budget    *schema.Budget
	exhausted bool
}

func (c *defaultChecker) fits(n *node, v *jsontree.Value, depth int) bool {
	if v == nil || c.exhausted {
		return false
	}
	if depth > schema.MaxDepth || !c.budget.Spend(1+len(v.Text)/bytesPerStep) {
		c.exhausted = true
		return false
	}
	if n.kind == kindUnion {
		return slices.ContainsFunc(n.branches, func(branch *node) bool { return c.fits(branch, v, depth) })
	}
	return n.kind.accepts(v.Kind) && c.contentFits(n, v, depth+1)
}

func (c *defaultChecker) contentFits(n *node, v *jsontree.Value, depth int) bool {
	switch n.kind {
	case kindInt, kindLong:
		_, ok := v.Int(n.kind.bits())
		return ok
	case kindArray:
		return all(v.Items, func(item *jsontree.Value) bool { return c.fits(n.element, item, depth) })
	case kindMap:
		return all(v.Members, func(m jsontree.Member) bool { return c.fits(n.element, m.Value, depth) })
	case kindRecord:
		return all(n.fields, func(f *field) bool {
			c.budget.Spend(len(f.name) / nameBytesPerStep)
			return c.fits(f.typ, cmp.Or(v.Get(f.name), f.defaultValue), depth)
		})
	}
	return true
}

func all[T any](items []T, holds func(T) bool) bool {
	return !slices.ContainsFunc(items, func(item T) bool { return !holds(item) })
}
