package tool_test

import (
	"context"
	"fmt"
	"strings"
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

func TestNothingMovesTheCursorOrTurnsTheTextAround(t *testing.T) {
	for text, want := range map[string]string{
		"9000\r1\r\r\n":                     `9000\u000d1\u000d` + "\r\n",
		"a\u202eb\u2066c\u2069\u200f\u061c": `a\u202eb\u2066c\u2069\u200f\u061c`,
		"\u009b2J\x9b2J\u0085\b\v":          `\u009b2J\u009b2J\u0085\u0008\u000b`,
		"שלום\t€👩\u200d🚀 K\xf6ln\n":         "שלום\t€👩\u200d🚀 K\xf6ln\n",
	} {
		for cut := range len(text) { // A buffered writer can split the text anywhere.
			var out strings.Builder
			w := tool.Escaping(&out)
			fmt.Fprint(w, text[:cut])
			fmt.Fprint(w, text[cut:])
			if out.String() != want {
				t.Errorf("%q, split after %d bytes, gives %q, want %q", text, cut, &out, want)
			}
		}
	}
	if got, want := tool.Cell("a\r\n\u202e"), `a\u000d\u000a\u202e`; got != want {
		t.Errorf("a cell is %q, want %q", got, want)
	}
}
