package pattern

import (
	"encoding/binary"
	"math"
	"regexp/syntax"
	"unicode/utf8"
)

// Program is a compiled expression. It is immutable.
type Program struct{ code *syntax.Prog }

// Compile converts the parsed expression into a Program for matching.
func (e *Expression) Compile() *Program {
	code, err := syntax.Compile(e.tree.Simplify())
	if err != nil {
		panic("pattern: a parsed expression does not compile: " + err.Error())
	}
	return &Program{code}
}

// Size returns the number of instructions. Each takes 40 bytes.
func (p *Program) Size() int { return len(p.code.Inst) }

// maxStateBytes limits the memory of a Matcher's cached DFA states. If it is exceeded, the cache is
// cleared.
const maxStateBytes = 2 << 20

// Matcher matches names against a Program. It is not safe for concurrent use.
//
// A Matcher builds a DFA lazily. Like package regexp it follows all paths through the program at
// once, but it caches each set of reached instructions as a state, together with the transitions
// between states. Names are similar to each other, so after the first few names a character costs
// one lookup, whatever the expression. Building a new state takes time proportional to
// [Expression.Cost].
type Matcher struct {
	code  *syntax.Prog
	steps int

	start      *state
	states     map[string]*state // states is indexed by state.key.
	stateBytes int

	// The remaining fields are scratch space for building a state.

	// visited[i] == m.round means that the current call of expand has reached instruction i. Each
	// call increments m.round, so the slice need not be cleared.
	visited []uint32
	round   uint32
	stack   []uint32
	reached []uint32
	key     []byte
}

// state is a state of the DFA: the set of instructions that are active after some input.
type state struct {
	// key identifies the state. The first byte is the kind of the previous character, which ^ and
	// \b depend on. The numbers of the active instructions follow, in four bytes each.
	key string
	// next caches the successor for each ASCII character; nil means that it is not computed yet.
	// The table has two levels to save memory, because most states use few entries.
	next [utf8.RuneSelf / 16]*[16]*state

	endKnown bool
	// accepts reports whether a name that ends in this state matches. It is valid only if endKnown
	// is set.
	accepts bool
}

// A DFA state records what kind of character came before, because assertions such as ^ and \b
// depend on it. Each kind except atStart is represented by a sample character, which can be passed
// to syntax.EmptyOpContext.
const (
	atStart      = 0
	afterNewline = '\n'
	afterWord    = 'a'
	afterOther   = ' '
)

// Matcher returns a new Matcher for the program, with its own cache of DFA states.
func (p *Program) Matcher() *Matcher {
	m := &Matcher{code: p.code, visited: make([]uint32, p.Size()), steps: p.Size() / 16}
	m.forget()
	return m
}

// Steps returns the work that the matcher has done so far, in steps of about 10 ns.
func (m *Matcher) Steps() int { return m.steps }

// Matches reports whether the whole name matches.
func (m *Matcher) Matches(name string) bool {
	matches, _ := m.MatchesWithin(name, math.MaxInt)
	return matches
}

// MatchesWithin is like Matches, but gives up when [Matcher.Steps] exceeds maxSteps. Use it for
// names that may be long.
func (m *Matcher) MatchesWithin(name string, maxSteps int) (matches, finished bool) {
	m.steps += 1 + len(name)/4
	s := m.start
	for _, r := range name {
		next := s.after(r)
		if next == nil {
			if m.steps > maxSteps {
				return false, false
			}
			next = m.follow(s, r)
		}
		if len(next.key) == 1 {
			return false, true // No instruction is active, so the name cannot match.
		}
		s = next
	}
	if !s.endKnown {
		s.endKnown = true
		s.accepts = m.acceptsAt(s)
	}
	return s.accepts, true
}

func (s *state) after(r rune) *state {
	if r >= utf8.RuneSelf || s.next[r/16] == nil {
		return nil
	}
	return s.next[r/16][r%16]
}

// follow computes the DFA state that is reached from the given state by reading r.
func (m *Matcher) follow(from *state, r rune) *state {
	m.key = append(m.key[:0], kindOf(r))
	for _, pc := range m.expand(from, r) {
		if inst := &m.code.Inst[pc]; consumes(inst, r) {
			m.key = binary.LittleEndian.AppendUint32(m.key, inst.Out)
		}
	}
	m.steps += 5
	to := m.states[string(m.key)]
	if to == nil {
		if m.stateBytes > maxStateBytes {
			m.forget()
		}
		to = &state{key: string(m.key)}
		m.states[to.key] = to
		m.stateBytes += len(to.key) + 150
		m.steps += 20
	}
	if r < utf8.RuneSelf {
		if from.next[r/16] == nil {
			from.next[r/16] = new([16]*state)
			m.stateBytes += 128
			m.steps += 10
		}
		from.next[r/16][r%16] = to
	}
	return to
}

func (m *Matcher) acceptsAt(s *state) bool {
	for _, pc := range m.expand(s, -1) {
		if m.code.Inst[pc].Op == syntax.InstMatch {
			return true
		}
	}
	return false
}

// expand follows the empty transitions from s, and returns the reached instructions that consume a
// character or end the match. r is the next character, or -1 at the end of the name. The result is
// valid until the next call.
func (m *Matcher) expand(s *state, r rune) []uint32 {
	last := rune(s.key[0])
	if last == atStart {
		last = -1
	}
	holds := syntax.EmptyOpContext(last, r)
	m.round++
	if m.round == 0 {
		clear(m.visited)
		m.round++
	}
	stack := m.stack[:0]
	for i := len(s.key) - 4; i > 0; i -= 4 {
		stack = append(stack, binary.LittleEndian.Uint32([]byte(s.key[i:i+4])))
	}
	m.reached = m.reached[:0]
	for len(stack) > 0 {
		pc := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		m.steps++
		if m.visited[pc] == m.round {
			continue
		}
		m.visited[pc] = m.round
		switch inst := &m.code.Inst[pc]; inst.Op {
		case syntax.InstAlt, syntax.InstAltMatch:
			stack = append(stack, inst.Arg, inst.Out)
		case syntax.InstNop, syntax.InstCapture:
			stack = append(stack, inst.Out)
		case syntax.InstEmptyWidth:
			if syntax.EmptyOp(inst.Arg)&^holds == 0 {
				stack = append(stack, inst.Out)
			}
		default:
			m.reached = append(m.reached, pc)
		}
	}
	m.stack = stack
	return m.reached
}

// forget clears the cache of DFA states.
func (m *Matcher) forget() {
	m.start = &state{key: string(binary.LittleEndian.AppendUint32([]byte{atStart}, uint32(m.code.Start)))}
	m.states = map[string]*state{}
	m.stateBytes = 0
}

func kindOf(r rune) byte {
	switch {
	case r == '\n':
		return afterNewline
	case syntax.IsWordChar(r):
		return afterWord
	}
	return afterOther
}

func consumes(inst *syntax.Inst, r rune) bool {
	switch inst.Op {
	case syntax.InstRune1:
		return r == inst.Rune[0]
	case syntax.InstRune:
		return inst.MatchRune(r)
	case syntax.InstRuneAny:
		return true
	case syntax.InstRuneAnyNotNL:
		return r != '\n'
	}
	return false
}
