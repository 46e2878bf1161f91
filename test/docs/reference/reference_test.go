// Package reference keeps the references of commands, metrics and Java's properties current.
//
// `go test ./test/docs/reference -update` writes their generated parts.
package reference

import (
	"flag"
	"testing"

	"gregor/test/kit/generated"
)

var update = flag.Bool("update", false, "write the generated pages in docs/reference")

const root = "../../../"

func keep(t *testing.T, page, text string) {
	t.Helper()
	generated.Part{Path: root + page, Text: text, Command: "go test ./test/docs/reference -update"}.Keep(t, *update)
}
