package kit

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
)

// Complete reports whether the run must leave out no test for lack of a program, a privilege or a
// feature of the kernel (GREGOR_COMPLETE=1).
func Complete() bool { return os.Getenv("GREGOR_COMPLETE") != "" }

// Missing ends a test that cannot run on this machine. The arguments say what the test needs. The
// test fails in a [Complete] run, and is skipped otherwise, so that `make test` needs only Go.
//
// A suite that its own variable has asked for, such as GREGOR_FAULTS=1, calls t.Fatal instead. A
// test that does not apply, for example to another operating system, calls t.Skip.
func Missing(t testing.TB, format string, args ...any) {
	t.Helper()
	what := fmt.Sprintf(format, args...)
	if Complete() {
		t.Fatalf("GREGOR_COMPLETE is set, but the test cannot run: it needs %s", what)
	}
	t.Skipf("the test needs %s", what)
}

// Needs calls [Missing] unless all the programs are on the path.
func Needs(t testing.TB, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			Missing(t, "the program %s: %v", program, err)
		}
	}
}
