package tool_test

import (
	"context"
	"fmt"
	"testing"

	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
)

// Names that come from a cluster, such as group ids, may contain control characters. The tools must
// escape those before printing them.
func TestNamesStayText(t *testing.T) {
	c := tool.Command{Name: "sample", NoArgs: true, Build: func(*tool.Flags) tool.Action {
		return func(_ context.Context, io tool.IO) error {
			tool.PrintTable(io.Out, [][]string{{"GROUP", "STATE"}, {"a\x1b[2Jb\nc", "Empty"}})
			return fmt.Errorf("no group \u009b2J\x7f")
		}
	}}
	_, out, errs := tooltest.Run(t, c, "")
	if want := "GROUP             \tSTATE\t\na\\u001b[2Jb\\u000ac\tEmpty\t\n"; out != want {
		t.Errorf("%q, want %q", out, want)
	}
	if want := "no group \\u009b2J\\u007f\n"; errs != want {
		t.Errorf("%q, want %q", errs, want)
	}
	c.Raw = true
	_, _, errs = tooltest.Run(t, c, "")
	if errs != "no group \u009b2J\x7f\n" {
		t.Errorf("%q", errs)
	}
}
