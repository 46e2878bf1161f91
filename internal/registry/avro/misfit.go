package avro

import (
	"fmt"
	"slices"
	"strings"
)

// misfit says why data or a document does not fit the schema. Its text is made only on demand, because the search for the branch of a
// union drops most of them.
type misfit struct {
	format string
	args   []any
	fields []string // the innermost first
}

func misfitf(format string, args ...any) error { return &misfit{format: format, args: args} }

func (m *misfit) Error() string {
	text := fmt.Sprintf(m.format, m.args...)
	if len(m.fields) == 0 {
		return text
	}
	path := slices.Clone(m.fields)
	slices.Reverse(path)
	return "in " + fieldAt(path) + ": " + text
}

// inField adds to a misfit the field that it is in.
func inField(f *field, err error) error {
	if m, ok := err.(*misfit); ok {
		m.fields = append(m.fields, f.name)
	}
	return err
}

// fieldAt names a field in a sentence.
func fieldAt(path []string) string {
	if len(path) > shownNames {
		return "the field '" + path[0] + "..." + strings.Join(path[len(path)-shownNames+1:], ".") + "'"
	}
	return "the field '" + strings.Join(path, ".") + "'"
}
