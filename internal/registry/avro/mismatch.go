package avro

import (
	"fmt"
	"slices"
	"strings"
)

// mismatch is the error for data or JSON that does not match the schema. Its message is formatted
// lazily, because the search for a union's branch discards most of these errors.
type mismatch struct {
	format string
	args   []any
	fields []string // the names of the enclosing fields, innermost first
}

func mismatchf(format string, args ...any) error { return &mismatch{format: format, args: args} }

func (m *mismatch) Error() string {
	text := fmt.Sprintf(m.format, m.args...)
	if len(m.fields) == 0 {
		return text
	}
	path := slices.Clone(m.fields)
	slices.Reverse(path)
	return "in " + fieldAt(path) + ": " + text
}

// inField adds f to the field path of err, if err is a mismatch.
func inField(f *field, err error) error {
	if m, ok := err.(*mismatch); ok {
		m.fields = append(m.fields, f.name)
	}
	return err
}

// fieldAt formats a path of field names for a message, and abbreviates a long path.
func fieldAt(path []string) string {
	if len(path) > shownNames {
		return "the field '" + path[0] + "..." + strings.Join(path[len(path)-shownNames+1:], ".") + "'"
	}
	return "the field '" + strings.Join(path, ".") + "'"
}
