package install

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/cli/tooltest"
)

func TestLinksAreCreatedAndRemoved(t *testing.T) {
	dir := tooltest.WriteFiles(t, map[string]string{"foreign.sh": "kept", "confluents": "kept"})
	for _, step := range []struct{ names, option, want string }{
		{"a.sh foreign.sh", "", "foreign.sh exists and is not a link to this program"},
		{"a.sh", "", "Created 2 links in"},
		{"a.sh confluents", "", "confluents is another program, and stays"},
		{"confluents.sh", "", "Created 1 link in"},
		{"a.sh b.sh c.sh", "", "Created 4 links in"},
		{"a.sh b.sh foreign.sh missing.sh confluents.sh", "--remove", "Removed 5 links in"},
	} {
		command := LinksCommand(func() []string { return strings.Fields(step.names) })
		if _, out, errs := tooltest.Run(t, command, "",
			append(strings.Fields(step.option), "--dir", dir)...); !strings.Contains(out+errs, step.want) {
			t.Errorf("%+v: %s%s", step, out, errs)
		}
	}
	if text, err := os.ReadFile(filepath.Join(dir, "foreign.sh")); string(text) != "kept" {
		t.Errorf("the foreign file: %q, %v", text, err)
	}
}
