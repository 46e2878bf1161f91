package javaregex

import (
	"slices"
	"unicode"

	"github.com/dlclark/regexp2/v2/syntax"
)

// The stack of a backtracker may grow with the text, up to maxFrames. A frame has 12 bytes.
const (
	minFrames          = 64 << 10
	framesPerCharacter = 16
	maxFrames          = 4 << 20
)

// nowhere is the position after a failed match.
const nowhere = -1

// register is the state of a capturing group or of a loop. For a group it holds the start and the
// length of the match. For a loop it holds the start of the last repetition, and their number.
type register struct{ start, count int32 }

// frame is an entry of the stack. It is either a choice that remains to be tried, or the earlier
// value of a register.
//
// For a choice, target is an address. The search goes on there at the position saved.start. A run
// of characters can give back saved.count more characters after that; the count is negative in a
// lookbehind. For a register, target is the complement of the register's number, and so negative.
type frame struct {
	target int32
	saved  register
}

func (f frame) isChoice() bool { return f.target >= 0 }

// backtracker runs a program on one text. Its result is meaningless once stepsLeft is negative.
type backtracker struct {
	program    *program
	text       []rune
	registers  []register
	stack      []frame
	stackLimit int
	stepsLeft  int
}

func newBacktracker(p *program, text string, maxSteps int) *backtracker {
	return &backtracker{
		program:    p,
		text:       []rune(text),
		registers:  slices.Repeat([]register{{start: nowhere}}, int(p.registers)),
		stackLimit: min(minFrames+framesPerCharacter*min(len(text), maxFrames), maxFrames),
		stepsLeft:  maxSteps - int(p.registers),
	}
}

// search tries the program at each position.
func (b *backtracker) search() bool {
	last := int32(len(b.text))
	if first := b.program.instructions[b.program.start]; first.op == opLeaf && first.node.T == syntax.NtBeginning {
		last = 0
	}
	for at := int32(0); at <= last && b.stepsLeft >= 0; at++ {
		if b.match(b.program.start, at) != nowhere {
			return true
		}
	}
	return false
}

// match runs instructions until one accepts, and returns the position there. If no choice leads to
// that, match restores the stack and the registers, and returns nowhere.
func (b *backtracker) match(next address, at int32) int32 {
	base := len(b.stack)
	for next != accept && b.stepsLeft >= 0 {
		b.stepsLeft--
		next, at = b.execute(&b.program.instructions[next], at)
		if at == nowhere {
			next, at = b.resume(base)
		}
	}
	return at
}

// resume undoes everything since the latest choice above base, and returns that choice.
func (b *backtracker) resume(base int) (address, int32) {
	for len(b.stack) > base {
		f := b.stack[len(b.stack)-1]
		b.stack = b.stack[:len(b.stack)-1]
		if f.isChoice() {
			b.offerToGiveBack(f.target, f.saved.start, f.saved.count)
			return f.target, f.saved.start
		}
		b.registers[^f.target] = f.saved
	}
	return accept, nowhere
}

func (b *backtracker) push(target int32, saved register) {
	if len(b.stack) == b.stackLimit {
		b.stepsLeft = -1
		return
	}
	b.stack = append(b.stack, frame{target, saved})
}

// offerToGiveBack adds the choice to end a run one character before at, if the run can spare one.
func (b *backtracker) offerToGiveBack(next address, at, spare int32) {
	switch {
	case spare > 0:
		b.push(next, register{at - 1, spare - 1})
	case spare < 0:
		b.push(next, register{at + 1, spare + 1})
	}
}

func (b *backtracker) set(number int32, value register) {
	b.push(^number, b.registers[number])
	b.registers[number] = value
}

// choose returns first, and remembers to try second.
func (b *backtracker) choose(first, second address, at int32) address {
	b.push(second, register{start: at})
	return first
}

// execute runs one instruction, and returns the next instruction and the new position.
func (b *backtracker) execute(in *instruction, at int32) (address, int32) {
	switch in.op {
	case opRun:
		at = b.run(in, at)
	case opLeaf:
		at = b.leaf(in.node, at)
	case opIsolate:
		at = b.isolate(in, at)
	case opChoice:
		return b.choose(in.inner, in.next, at), at
	case opLoop:
		return b.loop(in, at), at
	case opEnterLoop:
		b.set(in.register, register{start: nowhere})
	case opRepeat:
		b.set(in.register, register{at, b.registers[in.register].count + 1})
	case opOpenGroup:
		b.set(in.register, register{start: at})
	case opCloseGroup:
		opened := b.registers[in.register].start
		b.set(int32(in.node.M), register{min(opened, at), max(opened-at, at-opened)})
	}
	return in.next, at
}

// loop decides whether to repeat. Once the minimum is reached, an empty repetition ends the loop.
func (b *backtracker) loop(in *instruction, at int32) address {
	switch state := b.registers[in.register]; {
	case state.count < in.min:
		return in.inner
	case state.count == in.max || state.start == at:
		return in.next
	case in.lazy:
		return b.choose(in.next, in.inner, at)
	}
	return b.choose(in.inner, in.next, at)
}

// isolate matches a group whose choices are dropped once it has matched. The earlier values of
// registers stay on the stack, so that a later failure still undoes the group's captures.
func (b *backtracker) isolate(in *instruction, at int32) int32 {
	base := len(b.stack)
	after := b.match(in.inner, at)
	b.stepsLeft -= len(b.stack) - base
	kept := slices.DeleteFunc(b.stack[base:], frame.isChoice)
	b.stack = b.stack[:base+len(kept)]
	if in.node.T == syntax.NtAtomic {
		return after
	}
	return stayIf((after != nowhere) == (in.node.T == syntax.NtPosLook), at)
}

func stayIf(holds bool, at int32) int32 {
	if holds {
		return at
	}
	return nowhere
}

// readsBackward reports whether n is in a lookbehind, which is matched from its end to its start.
func readsBackward(n *syntax.RegexNode) bool { return n.Options&syntax.RightToLeft != 0 }

func (b *backtracker) run(in *instruction, at int32) int32 {
	first, direction, available := at, int32(1), int32(len(b.text))-at
	if readsBackward(in.node) {
		first, direction, available = at-1, -1, at
	}
	var count int32
	for count < min(in.max, available) && inClass(in.node, b.text[first+direction*count]) {
		count++
	}
	b.stepsLeft -= int(count)
	if count < in.min {
		return nowhere
	}
	at += direction * count
	if !in.node.IsAtomicloopFamily() {
		b.offerToGiveBack(in.next, at, direction*(count-in.min))
	}
	return at
}

func inClass(n *syntax.RegexNode, r rune) bool {
	if n.IsSetFamily() {
		return n.Set.Contains(r)
	}
	return (r == n.Ch) == n.IsOneFamily()
}

func (b *backtracker) leaf(n *syntax.RegexNode, at int32) int32 {
	switch n.T {
	case syntax.NtMulti:
		return b.literal(n, n.Str, at)
	case syntax.NtRef:
		if group := b.registers[n.M]; group.start != nowhere {
			return b.literal(n, b.text[group.start:group.start+group.count], at)
		}
	case syntax.NtGrapheme:
		return b.grapheme(n, int(at))
	case syntax.NtBeginning, syntax.NtStart:
		return stayIf(at == 0, at)
	case syntax.NtEnd:
		return stayIf(int(at) == len(b.text), at)
	case syntax.NtBoundary:
		return stayIf(b.isWordAt(at-1) != b.isWordAt(at), at)
	case syntax.NtNonboundary:
		return stayIf(b.isWordAt(at-1) == b.isWordAt(at), at)
	}
	return nowhere
}

func (b *backtracker) isWordAt(at int32) bool {
	b.stepsLeft--
	return at >= 0 && int(at) < len(b.text) && syntax.IsWordChar(b.text[at])
}

func (b *backtracker) literal(n *syntax.RegexNode, want []rune, at int32) int32 {
	after := at + int32(len(want))
	if readsBackward(n) {
		after = at - int32(len(want))
	}
	if after < 0 || int(after) > len(b.text) {
		return nowhere
	}
	for i, r := range b.text[min(at, after):max(at, after)] {
		b.stepsLeft--
		if r != want[i] && (n.Options&syntax.IgnoreCase == 0 || unicode.ToLower(r) != unicode.ToLower(want[i])) {
			return nowhere
		}
	}
	return after
}

func (b *backtracker) grapheme(n *syntax.RegexNode, at int) int32 {
	const stepsPerCharacter = 8
	if readsBackward(n) {
		b.stepsLeft -= stepsPerCharacter * at // a boundary between flags depends on all the text before it
		return int32(syntax.PreviousGraphemeClusterBoundary(b.text, at))
	}
	after := syntax.NextGraphemeClusterBoundary(b.text, at)
	b.stepsLeft -= stepsPerCharacter * max(after-at, 0)
	return int32(after)
}
