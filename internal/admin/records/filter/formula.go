package filter

import (
	"strconv"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/vm"
)

// stepsPerValue is the cost of handling one number, element or operation.
const stepsPerValue = 32

// soughtBytesPerPass prices a search. At worst it compares the whole sought text at each place.
const soughtBytesPerPass = 128

// An operand gets a value from a record. ok is false if the record lacks the value.
type operand func(*subject) (value any, ok bool)

// namedOperand is a variable of a program.
type namedOperand struct {
	name     string
	get      operand
	isSought bool // isSought is set on the right side of contains.
}

// formula is a part of the expression that the library runs, usually one comparison.
type formula struct {
	program   *vm.Program
	operands  []namedOperand
	variables map[string]any
	// The cost of each allowed operation is linear in its input, and no operation makes its input
	// much larger. So passes times the size of all operands and constants is a bound of the cost.
	passes        int64
	constantSteps int64
}

// variable returns the node that stands for an operand in the program.
func (f *formula) variable(o operand) ast.Node {
	name := "field" + strconv.Itoa(len(f.operands))
	f.operands = append(f.operands, namedOperand{name: name, get: o})
	return &ast.IdentifierNode{Value: name}
}

func (f *formula) run(s *subject) (any, bool) {
	size, passes := f.constantSteps, f.passes
	for _, o := range f.operands {
		value, ok := o.get(s)
		if !ok {
			return nil, false
		}
		f.variables[o.name] = value
		size += sizeOf(value)
		if o.isSought {
			passes += sizeOf(value) / soughtBytesPerPass
		}
	}
	if !s.pay(passes * size) {
		return nil, false
	}
	result, err := s.machine.Run(f.program, f.variables)
	if err != nil { // An operand has a type that its operator does not take.
		s.pay(stepsPerValue*stepsPerValue + int64(len(f.program.Source().String())))
	}
	return result, err == nil
}

func (f *formula) test(s *subject) truth {
	switch result, _ := f.run(s); result {
	case true:
		return yes
	case false:
		return no
	}
	return unknown
}

// sizeOf returns the steps for one pass over a value.
func sizeOf(value any) int64 {
	size := int64(stepsPerValue)
	switch value := value.(type) {
	case string:
		size += int64(len(value))
	case []any:
		for _, item := range value {
			size += sizeOf(item)
		}
	case map[string]any:
		for name, item := range value {
			size += int64(len(name)) + sizeOf(item)
		}
	}
	return size
}
