package mutants

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

// Program is a build of gregor that contains a set of mutants. Tests may use it in parallel.
type Program struct {
	root  string
	dir   string // the directory for the binaries
	flags []string

	mu    sync.Mutex
	built map[string]string // the binary of each package
}

// NewProgram prepares a program with all the mutants. It fails the test if a mutant no longer
// matches the source. root is the directory of the module.
func NewProgram(t *testing.T, root string, all []Mutant, buildFlags ...string) *Program {
	t.Helper()
	root, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	sources, err := WithSwitches(root, all)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	overlay, err := WriteOverlay(dir, sources)
	if err != nil {
		t.Fatal(err)
	}
	return &Program{root: root, dir: dir, flags: append([]string{"-overlay", overlay}, buildFlags...), built: map[string]string{}}
}

// Test runs the tests of pkg, a path relative to the module, with one mutant enabled. flags are
// passed to the test binary.
func (p *Program) Test(t *testing.T, mutant, pkg string, flags ...string) (output string, passed bool) {
	t.Helper()
	binary := p.build(t, pkg, "test", "-c", "-vet=off")
	cmd := exec.CommandContext(t.Context(), binary, append([]string{"-test.failfast", "-test.timeout=10m"}, flags...)...)
	cmd.Dir = filepath.Join(p.root, pkg)
	// Some tests start gregor as a child process, so give them a binary that contains the mutants.
	// The child inherits the environment variable that selects the mutant.
	cmd.Env = append(cmd.Environ(), switchVariable+"="+mutant, "GREGOR_BINARY="+p.build(t, "cmd/gregor", "build"))
	// Some mutants are caught only with certain seeds, so always use the default seeds and sizes,
	// even in the soak.
	cmd.Env = append(cmd.Env, "GREGOR_SOAK=", "GREGOR_SEED=", "RAPID_SEED=1")
	// A property test would otherwise save the mutant's failure among the sources, where later runs
	// read it.
	cmd.Env = append(cmd.Env, "RAPID_NOFAILFILE=true")
	out, err := cmd.CombinedOutput()
	output = string(out)
	ran := strings.Contains(output, "--- FAIL: ") || strings.Contains(output, "\ngoroutine ")
	if err != nil && !ran {
		t.Fatalf("the tests of the mutant do not start: %v\n%s", err, output)
	}
	return output, err == nil
}

// build runs a go command that makes a binary, once for each package.
func (p *Program) build(t *testing.T, pkg string, command ...string) string {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.built[pkg] == "" {
		binary := filepath.Join(p.dir, pkg, filepath.Base(pkg)+".exe")
		cmd := exec.CommandContext(t.Context(), "go", slices.Concat(command, p.flags, []string{"-o", binary, "./" + pkg})...)
		cmd.Dir = p.root
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("the mutants do not build: %v\n%s", err, out)
		}
		p.built[pkg] = binary
	}
	return p.built[pkg]
}
