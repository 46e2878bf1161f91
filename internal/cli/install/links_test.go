package install

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"gregor/internal/cli/tooltest"
)

func TestLinksAreCreatedAndRemoved(t *testing.T) {
	foreign := linkName("foreign.sh")
	// Each script gets two links, with and without .sh. On Windows it gets one batch file instead.
	first, more, removed := "Created 2 links in", "Created 4 links in", "Removed 5 links in"
	if runtime.GOOS == "windows" {
		first, more, removed = "Created 1 link in", "Created 2 links in", "Removed 3 links in"
	}
	dir := tooltest.WriteFiles(t, map[string]string{foreign: "kept", "confluents": "kept"})
	for _, step := range []struct{ names, option, want string }{
		{"a.sh foreign.sh", "", foreign + " exists and is not a link to this program"},
		{"a.sh", "", first},
		{"a.sh confluents", "", "confluents is another program, and stays"},
		{"confluents.sh", "", "Created 1 link in"},
		{"a.sh b.sh c.sh", "", more},
		{"a.sh b.sh foreign.sh missing.sh confluents.sh", "--remove", removed},
	} {
		command := LinksCommand(func() []string { return strings.Fields(step.names) })
		if _, out, errs := tooltest.Run(t, command, "",
			append(strings.Fields(step.option), "--dir", dir)...); !strings.Contains(out+errs, step.want) {
			t.Errorf("%+v: %s%s", step, out, errs)
		}
	}
	if text, err := os.ReadFile(filepath.Join(dir, foreign)); string(text) != "kept" {
		t.Errorf("the foreign file: %q, %v", text, err)
	}
}
