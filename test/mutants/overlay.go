// Package mutants checks the tests: it puts a known mistake into the program, and a test must notice it. The mistakes
// are in durability_test.go and permissions_test.go, and those for the simulation in test/sim. The sources stay as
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
	content, err := os.ReadFile(c.path(root))
	if err != nil {
		return "", err
	}
	source := strings.ReplaceAll(string(content), "\r\n", "\n")
	if n := strings.Count(source, c.Old); n != 1 {
		return "", fmt.Errorf("the mutation no longer fits: internal/%s has this text %d times, want once: %s", c.File, n, c.Old)
	}
	return strings.Replace(source, c.Old, c.New, 1), nil
}

// GoTest runs go test with these arguments on the changed program, and returns the output and whether it passed. It
// ends the test if the change does not fit or the program does not build. root is the directory of the module.
func GoTest(t *testing.T, root string, c Change, args ...string) (output string, passed bool) {
	t.Helper()
	root, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	overlay, err := writeOverlay(t.TempDir(), root, c)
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

// writeOverlay writes the changed source into dir, and returns the file for the flag -overlay.
func writeOverlay(dir, root string, c Change) (string, error) {
	source, err := c.Apply(root)
	if err != nil {
		return "", err
	}
	mutant := filepath.Join(dir, "mutant.go")
	if err := os.WriteFile(mutant, []byte(source), 0o600); err != nil {
		return "", err
	}
	overlay, err := json.Marshal(map[string]any{"Replace": map[string]string{c.path(root): mutant}})
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, "overlay.json")
	return file, os.WriteFile(file, overlay, 0o600)
}
