package page

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
)

// ExceptionsFile lists the commands that the tests of the pages do not run.
const ExceptionsFile = "test/docs/exceptions.txt"

// Exception is a line of ExceptionsFile.
type Exception struct {
	Pages    string // a path in the repository, a pattern of paths, or * for all pages
	Commands *regexp.Regexp
	Reason   string
}

// Covers reports whether the exception applies to a command of a page.
func (e Exception) Covers(page string, c Command) bool {
	matches, _ := path.Match(e.Pages, page) // a malformed pattern covers nothing, and is reported as stale
	return (matches || e.Pages == "*") && !c.Fragment && e.Commands.MatchString(c.Text)
}

// Exceptions reads ExceptionsFile.
func Exceptions(t testing.TB) (all []Exception) {
	t.Helper()
	for line := range strings.Lines(Read(t, ExceptionsFile)) {
		if isBlank(line) || strings.HasPrefix(line, "#") {
			continue
		}
		fields := strings.SplitN(strings.TrimSpace(line), " | ", 3)
		if len(fields) != 3 {
			t.Fatalf("%s: got %q, want PAGE | EXPRESSION | REASON", ExceptionsFile, line)
		}
		commands, err := regexp.Compile(strings.TrimSpace(fields[1]))
		if err != nil {
			t.Fatalf("%s: %v", ExceptionsFile, err)
		}
		all = append(all, Exception{Pages: strings.TrimSpace(fields[0]), Commands: commands, Reason: fields[2]})
	}
	return all
}

// ToRun returns the commands of a page that its test must run.
func ToRun(t testing.TB, page string) []Command {
	t.Helper()
	exceptions := Exceptions(t)
	return slices.DeleteFunc(Commands(Read(t, page)), func(c Command) bool {
		return c.Fragment || slices.ContainsFunc(exceptions, func(e Exception) bool { return e.Covers(page, c) })
	})
}

// Read returns a file of the repository.
func Read(t testing.TB, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(kit.Root(), name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
