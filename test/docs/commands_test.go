package docs

import (
	"flag"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gregor/test/docs/page"
	"gregor/test/kit"
)

func TestMain(m *testing.M) {
	// The documentation tests mostly wait for servers, so run six at once even on a machine with
	// fewer processors.
	if err := flag.Set("test.parallel", "6"); err != nil {
		panic(err)
	}
	kit.Main(m)
}

// manual returns the commands of README.md and of each page in docs/, by the page's path in the
// repository.
func manual(t *testing.T) map[string][]page.Command {
	pages := map[string][]page.Command{}
	each(t, []string{".md"}, func(path, text string) {
		name := strings.TrimPrefix(filepath.ToSlash(path), root+"/")
		if name == "README.md" || strings.HasPrefix(name, "docs/") {
			pages[name] = page.Commands(text)
		}
	})
	return pages
}

func testSources(t *testing.T) string {
	var all strings.Builder
	each(t, []string{"_test.go"}, func(_, text string) { all.WriteString(text) })
	return all.String()
}

// Every documentation page with commands must have a test that calls page.Open on it. Such a test
// fails unless it runs all of the page's commands. With -v, this test lists the commands.
func TestEveryPageIsRun(t *testing.T) {
	tests, total := testSources(t), 0
	for name := range manual(t) {
		commands := page.ToRun(t, name)
		total += len(commands)
		if len(commands) == 0 {
			continue
		}
		t.Run(filepath.Base(name), func(t *testing.T) {
			for _, c := range commands {
				t.Logf("%s:%d: %s", name, c.Line, c.Text)
			}
			if !strings.Contains(tests, `page.Open(t, "`+name+`"`) {
				t.Errorf("no test runs the commands of %s; write one with page.Open, or list them in %s", name, page.ExceptionsFile)
			}
		})
	}
	if total < 100 {
		t.Errorf("only %d commands found: the test does not read the pages", total)
	}
}

// TestExceptions checks the list of documented commands that the documentation tests do not run.
// Each entry must match a command, and any test that the entry mentions must exist.
func TestExceptions(t *testing.T) {
	pages, tests := manual(t), testSources(t)
	for _, e := range page.Exceptions(t) {
		covered := 0
		for name, commands := range pages {
			for _, c := range commands {
				if e.Covers(name, c) {
					t.Logf("%s:%d: %s", name, c.Line, c.Text)
					covered++
				}
			}
		}
		if covered == 0 {
			t.Errorf("no command of %s matches %s; remove the line from %s", e.Pages, e.Commands, page.ExceptionsFile)
		}
		for _, test := range regexp.MustCompile(`\bTest[A-Z]\w+`).FindAllString(e.Reason, -1) {
			if !strings.Contains(tests, "func "+test+"(") {
				t.Errorf("%s names %s, which does not exist", page.ExceptionsFile, test)
			}
		}
	}
}
