// Package mutants implements mutation testing: it puts a known bug into the program, and checks
// that a test fails. Most of the bugs are defined in this package's tests. Those that the
// simulations must find are defined in test/sim and test/sim/nodes.
//
// The source tree is not modified, because the go command gets the changed files as an overlay. A
// build takes much longer than a test, so one build contains all bugs, and an environment variable
// enables one of them.
//
//	# Check that each mutant still matches the source, and that its test exists.
//	go test ./test/source/mutants
//	# Run all mutants.
//	go test ./test/source/mutants -run TestMutants -mutants
//	# Run one mutant, and show how its test fails.
//	go test ./test/source/mutants -run TestMutants/NAME -mutants -v
package mutants

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// Mutant is one deliberate bug. If several checks in the program protect against that bug, the
// mutant has a source change for each of them.
type Mutant struct {
	Name    string
	Changes []Change
}

// Change replaces a text in a function or a variable of the program.
type Change struct {
	// File is a path below internal, with slashes.
	File string
	// Old must be in the file exactly once. A space in Old also matches a line break.
	Old, New string
}

// apply returns the files that the mutant changes, by their paths.
func (m Mutant) apply(root string) (before, after map[string]string, err error) {
	before = map[string]string{}
	after = map[string]string{}
	for _, c := range m.Changes {
		path := filepath.Join(root, "internal", filepath.FromSlash(c.File))
		if before[path] == "" {
			content, err := os.ReadFile(path)
			if err != nil {
				return nil, nil, err
			}
			before[path] = strings.ReplaceAll(string(content), "\r\n", "\n")
			after[path] = before[path]
		}
		old := regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(c.Old), " ", `\s+`))
		if n := len(old.FindAllString(after[path], -1)); n != 1 {
			return nil, nil, fmt.Errorf("the mutation no longer fits: internal/%s has this text %d times, want once: %s", c.File, n, c.Old)
		}
		after[path] = old.ReplaceAllLiteralString(after[path], c.New)
	}
	return before, after, nil
}
