// Package filter chooses records by an expression in the language of expr-lang/expr, such as
// value.status == "FAILED" && value.amount > 100.
//
// The library parses the expression, and runs each comparison. This package adds three things:
//   - Only the fields that a comparison names are looked up. No record is parsed as a whole.
//   - A comparison with a field that is missing, or has another type, is unknown. The operators
//     &&, || and ! treat unknown as SQL does, and a record matches only if the result is true.
//   - The library limits the size of an expression and the lists that it builds, but not its time.
//     The console runs filters inside a broker, so only operations of a known cost are allowed, and
//     each is paid for before it runs. No result depends on the clock.
package filter

import (
	"errors"
	"fmt"
	"time"

	"gregor/internal/admin/records/codec"
	"gregor/internal/admin/records/scan"

	"github.com/expr-lang/expr/conf"
	"github.com/expr-lang/expr/parser"
	"github.com/expr-lang/expr/vm"
)

const (
	maxTextBytes = 8 << 10
	maxNodes     = 1000
	// maxSteps limits the work for one record. A step is about the time to compare or copy a byte.
	maxSteps = 1 << 27
)

// ErrTooCostly means that a filter needs too much work for one record.
var ErrTooCostly = errors.New("the filter needs too much work; use fewer nested lists and shorter patterns")

// Filter is a compiled expression. It is not safe for concurrent use.
type Filter struct {
	condition condition
	subject   subject
	reads     reads
}

// reads has the parts of a record that an expression names, and those that it compares with a
// number as a whole.
type reads struct{ parts, numbers map[string]bool }

// subject is the record that is being tested.
type subject struct {
	record     *scan.Record
	key, value codec.Part
	item       any // item is the current element of a list, in any(...) and its relatives.
	stepsLeft  int64
	machine    vm.VM
}

// pay reports whether the record's budget still has the steps.
func (s *subject) pay(steps int64) bool {
	s.stepsLeft -= steps
	return s.stepsLeft >= 0
}

// Compile checks an expression. Times such as "15m" in the expression are relative to now.
func Compile(text string, now time.Time) (*Filter, error) {
	if len(text) > maxTextBytes {
		return nil, fmt.Errorf("the filter has %d bytes, but may have only %d", len(text), maxTextBytes)
	}
	limits := conf.CreateNew()
	limits.MaxNodes = maxNodes
	tree, err := parser.ParseWithConfig(text, limits)
	if err != nil {
		return nil, fmt.Errorf("the filter is not valid: %w\nWrite it like value.status == \"FAILED\" && value.amount > 100", err)
	}
	t := translator{source: tree.Source, now: now, reads: reads{parts: map[string]bool{}, numbers: map[string]bool{}}}
	c := t.condition(tree.Node)
	if t.err != nil {
		return nil, fmt.Errorf("the filter is not valid: %w", t.err)
	}
	return &Filter{condition: c, reads: t.reads}, nil
}

// Reads reports whether the expression names a part of the record, such as "key". f may be nil.
func (f *Filter) Reads(part string) bool { return f != nil && f.reads.parts[part] }

// Match reports whether the expression is true for a record. The only error is [ErrTooCostly].
func (f *Filter) Match(r *scan.Record, key, value codec.Part) (bool, error) {
	s := &f.subject
	s.record = r
	s.key = key
	s.value = value
	s.stepsLeft = maxSteps
	result := f.condition(s)
	if s.stepsLeft < 0 {
		return false, fmt.Errorf("at offset %d of partition %d %w", r.Offset, r.Partition, ErrTooCostly)
	}
	return result == yes, nil
}
