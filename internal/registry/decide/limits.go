package decide

import (
	"encoding/json/v2"
	"strings"
	"unicode"
	"unicode/utf8"

	"gregor/internal/registry/schema"
	"gregor/internal/registry/subjects"
)

// These limits apply to new registrations and updates, but not to data that is already stored.
// Package schema has further limits; see docs/reference/schema-registry.md.
const (
	MaxSubjectBytes = 1024
	// MaxMetadataBytes limits the JSON of one version's metadata and rules, and the JSON of one
	// config.
	MaxMetadataBytes  = 128 << 10
	MaxReferenceDepth = 100
)

// checkScope returns an error if the name of a subject or context is too long, malformed or
// reserved.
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

// checkSubject returns an error if schemas cannot be registered under this name.
func checkSubject(subject string) error {
	switch {
	case subjects.IsContext(subject):
		return Errorf(InvalidSubject, "%s is not a subject. Add a name after it.", describe(subject))
	case subjects.ContextOf(subject) == subjects.GlobalContext:
		return Errorf(InvalidSubject, "The global context has only a config and a mode. Choose another for '%s'.", subject)
	}
	return checkScope(subject)
}

// hasText reports whether a version of the subject has exactly the text of s.
func (d Decider) hasText(subject string, s subjects.Schema) bool {
	for v := range d.State.NewestFirst(subject, subjects.All) {
		if v.Type == s.Type && v.Text == s.Text {
			return true
		}
	}
	return false
}

func tooLargeToStore(text string) error {
	return Errorf(TooLarge, "The schema would be stored with %d bytes, and the limit is %d.", len(text), schema.MaxBytes)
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
