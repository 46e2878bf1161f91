// Package mutants checks the tests: it puts a known mistake into the program, and a test must notice it. The mistakes
// are in durability_test.go and permissions_test.go, and those for the simulations in test/sim and test/sim/nodes. The sources stay as
// they are, because the go command gets the changed file as an overlay.
//
//	go test ./test/mutants                                   # each mutation still fits the source, and its test exists
//	go test ./test/mutants -run TestMutants -mutants         # play all of them
//	go test ./test/mutants -run TestMutants/NAME -mutants -v # play one, and show how its test fails
package mutants

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Change replaces a text in a file of the program.
type Change struct {
	File     string // below internal, with slashes
	Old, New string // Old is there exactly once
}

func (c Change) path(root string) string {
	return filepath.Join(root, "internal", filepath.FromSlash(c.File))
}

// Apply returns the changed source, or an error if the change does not fit. root is the directory of the module.
func (c Change) Apply(root string) (string, error) {
	sources, err := ApplyAll(root, []Change{c})
	return sources[c.path(root)], err
}

// ApplyAll is Apply for several changes, which may be in one file. It returns the changed sources by their paths.
func ApplyAll(root string, changes []Change) (map[string]string, error) {
	sources := map[string]string{}
	for _, c := range changes {
		source, ok := sources[c.path(root)]
		if !ok {
			content, err := os.ReadFile(c.path(root))
			if err != nil {
				return nil, err
			}
			source = strings.ReplaceAll(string(content), "\r\n", "\n")
		}
		if n := strings.Count(source, c.Old); n != 1 {
			return nil, fmt.Errorf("the mutation no longer fits: internal/%s has this text %d times, want once: %s", c.File, n, c.Old)
		}
		sources[c.path(root)] = strings.Replace(source, c.Old, c.New, 1)
	}
	return sources, nil
}

// GoTest runs go test with these arguments on the changed program, and returns the output and whether it passed. It
// ends the test if the change does not fit or the program does not build. root is the directory of the module.
func GoTest(t *testing.T, root string, c Change, args ...string) (output string, passed bool) {
	t.Helper()
	return GoTestAll(t, root, []Change{c}, args...)
}

// GoTestAll is GoTest with several changes at once, for a fault against which the program has more than one guard.
func GoTestAll(t *testing.T, root string, changes []Change, args ...string) (output string, passed bool) {
	t.Helper()
	root, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	sources, err := ApplyAll(root, changes)
	if err != nil {
		t.Fatal(err)
	}
	overlay, err := WriteOverlay(t.TempDir(), sources)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"test", "-vet=off", "-count=1", "-failfast"}, args...)...)
	cmd.Dir = root
	// A test that starts the program as a process must build it, and with the change. So the overlay is in the environment.
	cmd.Env = append(cmd.Environ(), "GREGOR_BINARY=", fmt.Sprintf("GOFLAGS=%s '-overlay=%s'", os.Getenv("GOFLAGS"), overlay))
	// A rare mistake shows only with some seeds. So a mutant meets the seeds and sizes of the gate, also in the soak.
	cmd.Env = append(cmd.Env, "GREGOR_SOAK=", "GREGOR_SEED=", "RAPID_SEED=1")
	out, err := cmd.CombinedOutput()
	output = string(out)
	ran := strings.Contains(output, "--- FAIL: ") || strings.Contains(output, "\ngoroutine ")
	if err != nil && !ran {
		t.Fatalf("the mutant does not build, or its tests do not start: %v\n%s", err, output)
	}
	return output, err == nil
}

// WriteOverlay writes sources into dir, and returns the file for the flag -overlay that puts each in the place of its path.
func WriteOverlay(dir string, sources map[string]string) (string, error) {
	replace := map[string]string{}
	for path, source := range sources {
		replace[path] = filepath.Join(dir, fmt.Sprintf("mutant%d.go", len(replace)))
		if err := os.WriteFile(replace[path], []byte(source), 0o600); err != nil {
			return "", err
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, "overlay.json")
	return file, os.WriteFile(file, overlay, 0o600)
}
