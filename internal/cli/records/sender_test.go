package records

import (
	"strings"
	"testing"

	"gregor/internal/admin/records/write"
)

func TestFailureNamesTheLineToGoOnFrom(t *testing.T) {
	for _, c := range []struct {
		name      string
		unwritten []*line
		want      string
	}{
		{"all lines are written", nil, "stopped after line 7:"},
		{"some lines are not written", []*line{{number: 5}, {number: 7}}, "line 5 has failed"},
	} {
		var left unwritten
		left.note(c.unwritten, write.Count{})
		got := left.describe("a batch is stored twice.", 7).Error()
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: the error is %q, and should contain %q", c.name, got, c.want)
		}
	}
}
