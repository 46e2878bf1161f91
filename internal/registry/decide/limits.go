package decide

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/go-json-experiment/json"

	"gregor/internal/registry/schema"
	"gregor/internal/registry/subjects"
)

// The limits besides those of package schema. docs/schema-registry.md states them. What is stored already can always be read.
const (
	MaxSubjectBytes   = 1024
	MaxMetadataBytes  = 128 << 10 // of the JSON of the metadata and the rules of one version, and of one config
	MaxReferenceDepth = 100
)

// checkScope refuses a name that can have no config or mode.
func checkScope(scope string) error {
	name := strings.TrimPrefix(scope, subjects.ContextOf(scope))
	switch {
	case len(scope) > MaxSubjectBytes:
		return Errorf(InvalidSubject, "The subject has %d bytes, and the limit is %d.", len(scope), MaxSubjectBytes)
	case !utf8.ValidString(scope) || strings.ContainsFunc(scope, unicode.IsControl):
		return Errorf(InvalidSubject, "The subject %q must be UTF-8 without control characters.", scope)
	case name == "__GLOBAL" || name == "__EMPTY" || strings.HasPrefix(scope, subjects.AnyContext):
		return Errorf(InvalidSubject, "The name '%s' is reserved. Choose another subject.", scope)
	}
	return nil
}

// checkSubject refuses a name that can have no schemas.
func checkSubject(subject string) error {
	switch {
	case subjects.IsContext(subject):
		return Errorf(InvalidSubject, "%s is not a subject. Add a name after it.", describe(subject))
	case subjects.ContextOf(subject) == subjects.GlobalContext:
		return Errorf(InvalidSubject, "The global context has only a config and a mode. Choose another for '%s'.", subject)
	}
	return checkScope(subject)
}

// checkTextSize refuses a long text unless the subject has it already. The parser cannot tell, because lenient requests also call theirs stored.
func (d Decider) checkTextSize(subject string, s subjects.Schema) error {
	if len(s.Text) <= schema.MaxBytes {
		return nil
	}
	for v := range d.State.NewestFirst(subject, subjects.All) {
		if v.Type == s.Type && v.Text == s.Text {
			return nil
		}
	}
	return Errorf(TooLarge, "%w: it has %d bytes, and the limit is %d", schema.ErrTooLarge, len(s.Text), schema.MaxBytes)
}

func checkMetadataSize(value any) error {
	b, err := json.Marshal(value)
	if len(b) > MaxMetadataBytes {
		return Errorf(TooLarge, "The metadata and the rules have %d bytes, and the limit is %d.", len(b), MaxMetadataBytes)
	}
	return err
}

func checkRules(sets ...*subjects.RuleSet) error {
	for _, set := range sets {
		if err := set.Validate(); err != nil {
			return Errorf(InvalidRules, "Invalid rule set: %w.", err)
		}
	}
	return nil
}
