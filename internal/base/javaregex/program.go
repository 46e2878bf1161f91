package javaregex

import (
	"fmt"
	"slices"

	"github.com/dlclark/regexp2/v2/syntax"
)

// program is a pattern as instructions for a backtracker. It is compiled from the syntax tree of
// regexp2, whose own engine can be limited only by time. Repetitions are counted, not written out,
// so a program is about as large as its pattern.
type program struct {
	instructions []instruction
	start        address
	registers    int32
}

// address is an index into program.instructions.
type address = int32

// accept is the address of the instruction that ends a pattern, a lookaround or an atomic group.
const accept address = 0

type operation uint8

const (
	opAccept     operation = iota
	opRun                  // match min to max characters of one class, as many as possible
	opLeaf                 // match a literal, an anchor, a back reference or a grapheme
	opChoice               // go on at inner, and if that fails, at next
	opEnterLoop            // reset the register of a loop
	opLoop                 // repeat at inner, or leave the loop at next
	opRepeat               // count a repetition
	opOpenGroup            // remember where a capturing group begins
	opCloseGroup           // store the span of a capturing group
	opIsolate              // match inner as a lookaround or an atomic group
)

type instruction struct {
	op          operation
	lazy        bool
	next, inner address
	register    int32
	min, max    int32
	node        *syntax.RegexNode
}

type programCompiler struct {
	program
	captures bool // groups are stored only if a back reference may read them
	err      error
}

func compileProgram(tree *syntax.RegexTree, captures bool) (*program, error) {
	c := programCompiler{captures: captures}
	if captures {
		c.registers = int32(tree.Captop) // a group's number is also the number of its register
	}
	c.add(instruction{op: opAccept})
	c.start = c.compile(tree.Root.Children[0], accept)
	return &c.program, c.err
}

func (c *programCompiler) add(in instruction) address {
	c.instructions = append(c.instructions, in)
	return address(len(c.instructions) - 1)
}

func (c *programCompiler) newRegister() int32 {
	c.registers++
	return c.registers - 1
}

// compile adds instructions that match n and then go on at next. It returns the first of them.
func (c *programCompiler) compile(n *syntax.RegexNode, next address) address {
	switch n.T {
	case syntax.NtEmpty, syntax.NtUpdateBumpalong:
		return next
	case syntax.NtOne, syntax.NtNotone, syntax.NtSet:
		return c.character(n, next)
	case syntax.NtOneloop, syntax.NtNotoneloop, syntax.NtSetloop, syntax.NtOneloopatomic, syntax.NtNotoneloopatomic, syntax.NtSetloopatomic:
		return c.add(instruction{op: opRun, node: n, min: int32(n.M), max: int32(n.N), next: next})
	case syntax.NtOnelazy, syntax.NtNotonelazy, syntax.NtSetlazy:
		return c.loop(n, c.character, next)
	case syntax.NtLoop, syntax.NtLazyloop:
		return c.loop(n, c.children, next)
	case syntax.NtConcatenate, syntax.NtGroup:
		return c.children(n, next)
	case syntax.NtAlternate:
		return c.alternatives(n.Children, next)
	case syntax.NtCapture:
		return c.capture(n, next)
	case syntax.NtPosLook, syntax.NtNegLook, syntax.NtAtomic:
		return c.add(instruction{op: opIsolate, node: n, inner: c.children(n, accept), next: next})
	case syntax.NtMulti, syntax.NtRef, syntax.NtGrapheme, syntax.NtNothing,
		syntax.NtBeginning, syntax.NtStart, syntax.NtEnd, syntax.NtBoundary, syntax.NtNonboundary:
		return c.add(instruction{op: opLeaf, node: n, next: next})
	}
	c.err = fmt.Errorf("a construct of the type %d is not supported here", n.T)
	return next
}

func (c *programCompiler) character(n *syntax.RegexNode, next address) address {
	return c.add(instruction{op: opRun, node: n, min: 1, max: 1, next: next})
}

// children compiles a sequence. In a lookbehind, the parser has already reversed the sequence.
func (c *programCompiler) children(n *syntax.RegexNode, next address) address {
	for _, child := range slices.Backward(n.Children) {
		next = c.compile(child, next)
	}
	return next
}

func (c *programCompiler) alternatives(branches []*syntax.RegexNode, next address) address {
	last := len(branches) - 1
	rest := c.compile(branches[last], next)
	for _, branch := range slices.Backward(branches[:last]) {
		rest = c.add(instruction{op: opChoice, inner: c.compile(branch, next), next: rest})
	}
	return rest
}

func (c *programCompiler) loop(n *syntax.RegexNode, body func(*syntax.RegexNode, address) address, next address) address {
	register := c.newRegister()
	head := c.add(instruction{op: opLoop, register: register, min: int32(n.M), max: int32(n.N), lazy: n.T != syntax.NtLoop, next: next})
	repeat := c.add(instruction{op: opRepeat, register: register, next: body(n, head)})
	c.instructions[head].inner = repeat
	return c.add(instruction{op: opEnterLoop, register: register, next: head})
}

func (c *programCompiler) capture(n *syntax.RegexNode, next address) address {
	if !c.captures {
		return c.children(n, next)
	}
	opening := c.newRegister()
	next = c.add(instruction{op: opCloseGroup, node: n, register: opening, next: next})
	return c.add(instruction{op: opOpenGroup, register: opening, next: c.children(n, next)})
}
