package avro

import (
	"fmt"
	"slices"

	"gregor/internal/base/words"
	"gregor/internal/registry/schema"
)

const (
	// maxComparedDepth limits the recursion of a comparison. It exceeds the depth limit for one
	// schema, because types can be recursive: comparing a cycle of m record types with a cycle of n
	// can go m*n levels deep.
	maxComparedDepth = 10 * schema.MaxDepth
	// stepsPerPair is how much of its work budget a comparison spends on remembering a pair of
	// types. The budget thus limits memory as well as time.
	stepsPerPair = 10
	shownNames   = 10 // the maximum number of names that one message lists
)

func (s *parsed) Incompatibilities(writer schema.Parsed, how schema.Comparison) ([]string, error) {
	c := comparison{Comparison: how, assumed: map[pair]bool{}}
	c.compare(s.root, writer.(*parsed).root, 0)
	if err := how.Budget.Err(); err != nil {
		return nil, err
	}
	return c.messages, nil
}

type pair struct{ reader, writer *node }

// comparison checks whether a reader schema can read a writer schema, by Avro's rules of schema
// resolution.
//
// Types can be recursive. So each pair of named types is compared only once, and is assumed to be
// compatible when it occurs again. A wrong assumption does no harm: the first comparison of the
// pair records an error message, which makes the whole result incompatible.
//
// A trial comparison (see comparison.attempt) does not record its error messages. So if it fails,
// it must forget the assumptions that it has made.
type comparison struct {
	schema.Comparison
	path           []string // the names of the fields that lead to the current type
	messages       []string
	assumed        map[pair]bool
	assumedInOrder []pair
}

func (c *comparison) compare(reader, writer *node, depth int) {
	if depth > maxComparedDepth {
		c.Budget.Spend(schema.MaxSteps)
	}
	if !c.proceed(1) {
		return
	}
	switch {
	case writer.kind == kindUnion:
		for _, branch := range writer.branches {
			c.compare(reader, branch, depth+1)
		}
	case reader.kind == kindUnion:
		c.compareUnion(reader, writer, depth+1)
	case !reader.kind.reads(writer.kind):
		c.report("TYPE_MISMATCH", "is %s in the %s schema, which cannot read %s of the %s schema", reader, c.Reader, writer, c.Writer)
	case reader.element != nil:
		c.compare(reader.element, writer.element, depth+1)
	case reader.kind.isNamed():
		c.compareNamed(reader, writer, depth+1)
	}
}

// reads reports whether a reader of kind k can read data of the written kind, including Avro's
// promotions. It relies on the constants being ordered int, long, float, double.
func (k kind) reads(written kind) bool {
	return k == written || k.isNumber() && written.isNumber() && k > written || k.isByteString() && written.isByteString()
}

// compareUnion checks that some branch of the reader's union can read the writer's type. It first
// tries the branch with the same name, which usually avoids searching a large union.
func (c *comparison) compareUnion(union, writer *node, depth int) {
	var reasons []string
	reads := func(branch *node) bool {
		if !c.proceed(1) || !branch.kind.reads(writer.kind) || !c.namesMatch(branch, writer) {
			return false
		}
		messages := c.attempt(branch, writer, depth)
		if reasons == nil {
			reasons = messages
		}
		return len(messages) == 0
	}
	if i, ok := union.branchPositions[writer.name]; ok && reads(union.branches[i]) {
		return
	}
	for _, branch := range union.branches {
		if branch.name != writer.name && reads(branch) {
			return
		}
	}
	c.messages = append(c.messages, reasons...)
	c.report("MISSING_UNION_BRANCH", "is a union in the %s schema, and none of its types can read %s of the %s schema",
		c.Reader, writer, c.Writer)
}

// attempt compares two types. If they are incompatible, it returns the reasons, and removes what it
// has added to c.messages and c.assumed.
func (c *comparison) attempt(reader, writer *node, depth int) []string {
	messageCount, assumedCount := len(c.messages), len(c.assumedInOrder)
	c.compare(reader, writer, depth)
	if len(c.messages) == messageCount {
		return nil
	}
	for _, p := range c.assumedInOrder[assumedCount:] {
		delete(c.assumed, p)
	}
	c.assumedInOrder = c.assumedInOrder[:assumedCount]
	messages := slices.Clone(c.messages[messageCount:])
	c.messages = c.messages[:messageCount]
	return messages
}

func (c *comparison) compareNamed(reader, writer *node, depth int) {
	p := pair{reader, writer}
	if c.assumed[p] || !c.proceed(stepsPerPair) {
		return
	}
	c.assumed[p] = true
	c.assumedInOrder = append(c.assumedInOrder, p)
	if !c.namesMatch(reader, writer) {
		c.report("NAME_MISMATCH", "is %s in the %s schema and %s in the %s schema; keep the name, or add an alias",
			reader, c.Reader, writer, c.Writer)
	}
	if reader.size != writer.size {
		c.report("FIXED_SIZE_MISMATCH", "has the size %d in the %s schema and %d in the %s schema",
			reader.size, c.Reader, writer.size, c.Writer)
	}
	c.compareSymbols(reader, writer)
	for _, f := range reader.fields {
		if !c.proceed(1 + len(f.aliases)) {
			return
		}
		c.path = append(c.path, f.name)
		c.compareField(f, writer, depth)
		c.path = c.path[:len(c.path)-1]
	}
}

// namesMatch reports whether the reader's name or one of its aliases matches the writer's name.
// Names are compared without their namespace, and aliases with it.
func (c *comparison) namesMatch(reader, writer *node) bool {
	if !reader.kind.isNamed() || reader.name.simple == writer.name.simple {
		return true
	}
	return c.proceed(len(reader.aliases)) && slices.Contains(reader.aliases, writer.name)
}

func (c *comparison) compareSymbols(reader, writer *node) {
	hasDefault := reader.defaultSymbol != nil && reader.hasSymbol(reader.defaultSymbol.Text)
	if hasDefault || !c.proceed(len(writer.symbols)) {
		return
	}
	if missing := slices.DeleteFunc(slices.Clone(writer.symbols), reader.hasSymbol); len(missing) > 0 {
		c.report("MISSING_ENUM_SYMBOLS", "is %s, which in the %s schema has no default and lacks the %s of the %s schema",
			reader, c.Reader, words.SomeNamed("symbol", missing, shownNames), c.Writer)
	}
}

func (c *comparison) compareField(f *field, writer *node, depth int) {
	written := writer.field(f.name)
	for _, alias := range f.aliases {
		aliased := writer.field(alias)
		if aliased == nil {
			continue
		}
		if written != nil {
			c.report("NAME_MISMATCH", "of the %s schema matches '%s' of the %s schema, and by an alias also '%s'; remove the alias",
				c.Reader, written.name, c.Writer, alias)
			return
		}
		written = aliased
	}
	if written != nil {
		c.compare(f.typ, written.typ, depth)
	} else if f.defaultValue == nil {
		c.report("READER_FIELD_MISSING_DEFAULT_VALUE",
			"needs a default in the %s schema, because the %s schema lacks it", c.Reader, c.Writer)
	}
}

// proceed deducts the given number of steps from the comparison's work budget. It returns false if
// the comparison should stop, because the budget is used up or enough incompatibilities were found.
func (c *comparison) proceed(steps int) bool {
	return c.Budget.Spend(steps) && len(c.messages) < schema.MaxMessages
}

// report adds an incompatibility message about the current field. errorType is the constant that
// Confluent's registry uses, so that users can search for it.
func (c *comparison) report(errorType, predicate string, args ...any) {
	if !c.proceed(stepsPerPair) {
		return
	}
	subject := "the top-level type"
	if len(c.path) > 0 {
		subject = fieldAt(c.path)
	}
	message := errorType + ": " + subject + " " + fmt.Sprintf(predicate, args...)
	c.Budget.Spend(len(message) / bytesPerStep)
	c.messages = append(c.messages, message)
}
