package filter

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/when"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/checker"
	"github.com/expr-lang/expr/compiler"
	"github.com/expr-lang/expr/conf"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser"
)

// functions are those of the library whose cost is linear in their input.
var functions = []string{"len", "lower", "upper", "trim", "hasPrefix", "hasSuffix", "int", "float", "string", "abs", "round", "type"}

// translator turns a parsed expression into conditions and formulas. It keeps the first error,
// after which its results must not be run. It changes no node, because a < b < c uses the node b
// twice.
type translator struct {
	source             file.Source
	now                time.Time
	nodes, patternSize int
	wideClasses        int
	reads              reads
	err                error
}

func (t *translator) fail(at ast.Node, format string, args ...any) ast.Node {
	if t.err == nil {
		t.err = (&file.Error{Location: at.Location(), Message: fmt.Sprintf(format, args...)}).Bind(t.source)
	}
	return &ast.NilNode{}
}

func (t *translator) condition(node ast.Node) condition {
	if c := t.logic(node); c != nil {
		return c
	}
	switch node.(type) {
	case *ast.StringNode, *ast.IntegerNode, *ast.FloatNode, *ast.ArrayNode:
		t.fail(node, `this is a value and not a condition; to search for a text, write value contains "text"`)
	}
	return t.formula(node).test
}

// logic returns nil unless the node is one of the operators &&, || and !.
func (t *translator) logic(node ast.Node) condition {
	switch n := node.(type) {
	case *ast.UnaryNode:
		if n.Operator == "!" || n.Operator == "not" {
			return not(t.condition(n.Node))
		}
	case *ast.BinaryNode:
		switch n.Operator {
		case "&&", "and":
			return and(t.condition(n.Left), t.condition(n.Right))
		case "||", "or":
			return or(t.condition(n.Left), t.condition(n.Right))
		}
	}
	return nil
}

func (t *translator) formula(node ast.Node) *formula {
	f := &formula{variables: map[string]any{}, passes: 1}
	tree := &parser.Tree{Node: t.term(f, node, nil), Source: t.source}
	config := conf.New(f.variables)
	config.Strict = false
	if t.err == nil {
		_, t.err = checker.Check(tree, config)
	}
	if t.err == nil {
		f.program, t.err = compiler.Compile(tree, config)
	}
	return f
}

// term returns a copy of node in which the fields are variables of f. partner is the other side of
// the node's operator, or nil.
func (t *translator) term(f *formula, node, partner ast.Node) ast.Node {
	t.nodes++
	if t.nodes > 2*maxNodes {
		return t.fail(node, "the filter has too many parts")
	}
	f.constantSteps += stepsPerValue
	copied := t.copyOf(f, node, partner)
	copied.SetLocation(node.Location())
	return copied
}

func (t *translator) copyOf(f *formula, node, partner ast.Node) ast.Node {
	if isName(node, "null") {
		return &ast.NilNode{}
	}
	switch n := node.(type) {
	case *ast.NilNode, *ast.BoolNode, *ast.IntegerNode, *ast.FloatNode:
		return node
	case *ast.StringNode:
		f.constantSteps += int64(len(n.Value))
		return t.text(n, partner)
	case *ast.IdentifierNode, *ast.MemberNode, *ast.ChainNode, *ast.PointerNode:
		if part, isWhole := node.(*ast.IdentifierNode); isWhole && kindOf(partner) == numberKind {
			t.reads.numbers[part.Value] = true
		}
		return f.variable(t.field(node).operand(kindOf(partner)))
	case *ast.ArrayNode:
		return &ast.ArrayNode{Nodes: t.terms(f, n.Nodes)}
	case *ast.UnaryNode:
		return &ast.UnaryNode{Operator: n.Operator, Node: t.term(f, n.Node, nil)}
	case *ast.BinaryNode:
		return t.binary(f, n)
	case *ast.BuiltinNode:
		return t.call(f, n)
	case *ast.CallNode:
		if isName(n.Callee, "has") && len(n.Arguments) == 1 {
			return f.variable(exists(t.field(n.Arguments[0]).operand(anyKind)))
		}
		return t.unknownFunction(n)
	}
	return t.fail(node, "a filter cannot have this; it can have fields, constants, lists, operators and functions")
}

func (t *translator) terms(f *formula, nodes []ast.Node) (copies []ast.Node) {
	for _, n := range nodes {
		copies = append(copies, t.term(f, n, nil))
	}
	return copies
}

// text reads a text that is compared with the timestamp as a time.
func (t *translator) text(n *ast.StringNode, partner ast.Node) ast.Node {
	if !isName(partner, "timestamp") {
		return n
	}
	at, err := when.Parse(n.Value, t.now)
	if err != nil {
		return t.fail(n, "%v", err)
	}
	return &ast.ConstantNode{Value: at.UnixMilli()}
}

func (t *translator) binary(f *formula, n *ast.BinaryNode) ast.Node {
	f.passes++
	partnerOfRight := n.Left
	switch n.Operator {
	case "..":
		return t.fail(n, "a filter cannot have a range; write 1 <= value.n <= 9")
	case "??":
		left := f.variable(orNil(t.formula(n.Left).run))
		return &ast.BinaryNode{Operator: n.Operator, Left: left, Right: t.term(f, n.Right, nil)}
	case "matches":
		f.passes += t.sizeOfPattern(n.Right)
	case "contains":
		return &ast.BinaryNode{Operator: n.Operator, Left: t.term(f, n.Left, n.Right), Right: t.sought(f, n)}
	case "in":
		partnerOfRight = nil
	}
	return &ast.BinaryNode{Operator: n.Operator, Left: t.term(f, n.Left, n.Right), Right: t.term(f, n.Right, partnerOfRight)}
}

// sought translates the right side of contains, whose length multiplies the cost of the search.
func (t *translator) sought(f *formula, n *ast.BinaryNode) ast.Node {
	firstOperand, stepsBefore := len(f.operands), f.constantSteps
	right := t.term(f, n.Right, n.Left)
	f.passes += (f.constantSteps - stepsBefore) / soughtBytesPerPass
	for i := firstOperand; i < len(f.operands); i++ {
		f.operands[i].isSought = true
	}
	return right
}

func (t *translator) call(f *formula, n *ast.BuiltinNode) ast.Node {
	if n.Name == "trim" && len(n.Arguments) > 1 { // The cost would be the product of the two lengths.
		return t.fail(n, "trim takes only one text")
	}
	if slices.Contains(functions, n.Name) {
		f.passes++
		return &ast.BuiltinNode{Name: n.Name, Arguments: t.terms(f, n.Arguments)}
	}
	result := quantifiers[n.Name]
	if result == nil {
		return t.unknownFunction(n)
	}
	predicate, ok := n.Arguments[len(n.Arguments)-1].(*ast.PredicateNode)
	if !ok {
		return t.fail(n, "write a list and a condition, as in %s(value.items, .price > 10)", n.Name)
	}
	return f.variable(quantify(result, t.formula(n.Arguments[0]).run, t.condition(predicate.Node)))
}

func (t *translator) unknownFunction(n ast.Node) ast.Node {
	return t.fail(n, "a filter has only the functions has, any, all, none, one, count, %s; "+
		`contains, startsWith, endsWith and matches are operators, as in key contains "a"`, strings.Join(functions, ", "))
}

// field reads a path such as value.items[0].price.
func (t *translator) field(node ast.Node) field {
	switch n := node.(type) {
	case *ast.ChainNode:
		return t.field(n.Node)
	case *ast.PointerNode:
		if n.Name == "" {
			return field{root: itemRoot}
		}
	case *ast.IdentifierNode:
		if !slices.Contains(roots, n.Value) {
			t.fail(n, "%s is unknown: a record has %s; write value.%[1]s for a field, or %[1]q for a text; "+
				`a name with a hyphen needs brackets, as in value["order-id"]`,
				n.Value, strings.Join(roots, ", "))
		}
		t.reads.parts[n.Value] = true
		return field{root: n.Value}
	case *ast.MemberNode:
		parent := t.field(n.Node)
		switch name := n.Property.(type) {
		case *ast.StringNode:
			return field{parent.root, append(parent.path, name.Value)}
		case *ast.IntegerNode:
			return field{parent.root, append(parent.path, fmt.Sprint(name.Value))}
		}
	}
	t.fail(node, `write a field as value.name, value["a name"] or value.items[0]`)
	return field{}
}

func isName(node ast.Node, name string) bool {
	n, ok := node.(*ast.IdentifierNode)
	return ok && n.Value == name
}

// kindOf returns the kind of a constant, or of the constants in a list.
func kindOf(node ast.Node) (k kind) {
	switch n := node.(type) {
	case *ast.StringNode:
		return textKind
	case *ast.IntegerNode, *ast.FloatNode:
		return numberKind
	case *ast.UnaryNode:
		return kindOf(n.Node)
	case *ast.ArrayNode:
		for _, item := range n.Nodes {
			k = cmp.Or(k, kindOf(item))
		}
	}
	return k
}
