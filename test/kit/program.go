package kit

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"gregor/test/kit/reference"
)

// Root is the directory of the repository.
func Root() string { return reference.Root() }

// hideProfiles changes the environment that the programs of all tests inherit. They must neither go
// to the developer's cluster nor touch the developer's profiles. A test that adds profiles names a
// file of its own.
var hideProfiles = sync.OnceFunc(func() {
	os.Unsetenv("GREGOR_BOOTSTRAP_SERVER")
	os.Setenv("GREGOR_PROFILES_FILE", filepath.Join(os.TempDir(), "gregor-test-"+rand.Text(), "profiles.json"))
})

var builtPath atomic.Pointer[string]

var built = sync.OnceValues(func() (string, error) {
	if path := os.Getenv("GREGOR_BINARY"); path != "" {
		if !filepath.IsAbs(path) {
			path = filepath.Join(Root(), path)
		}
		return path, nil
	}
	out := filepath.Join(os.TempDir(), fmt.Sprintf("gregor-test-%d", os.Getpid()))
	build := exec.Command("sh", "cmd/gregor/build.sh", "-o", out)
	build.Dir = Root()
	if text, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the broker: %w\n%s", err, text)
	}
	builtPath.Store(&out)
	return out, nil
})

// Binary returns the path of the gregor program. It uses $GREGOR_BINARY, which is absolute or
// relative to the repository, or else builds the current sources.
func Binary(t testing.TB) string {
	t.Helper()
	hideProfiles()
	path, err := built()
	if err != nil {
		t.Fatal(err)
	}
	// Go reuses the result of a test while the files that the test has looked at are unchanged. It
	// does not see the programs that a test starts, so look at this one.
	if _, err := os.Stat(path); err != nil {
		t.Fatal(err)
	}
	return path
}

// Main runs a package's tests and removes the program that Binary built: func TestMain(m
// *testing.M) { kit.Main(m) }.
func Main(m *testing.M) {
	hideProfiles()
	code := m.Run()
	if claim != nil {
		_ = claim.Close()
	}
	if path := builtPath.Load(); path != nil {
		os.Remove(*path)
	}
	os.Exit(code)
}

// Tool runs one of our tools to its end: Tool(ctx, t, stdin, "topics", "--list", ...).
func Tool(ctx context.Context, t testing.TB, stdin, name string, args ...string) reference.Result {
	t.Helper()
	cmd := exec.CommandContext(ctx, Binary(t), append([]string{name}, args...)...)
	var stdout, stderr bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &stdout, &stderr
	if err := cmd.Run(); err != nil && cmd.ProcessState == nil {
		t.Fatalf("%s %q: %v", name, args, err)
	}
	return reference.Result{Code: cmd.ProcessState.ExitCode(), Stdout: stdout.String(), Stderr: stderr.String()}
}

// MustTool is like Tool, but fails the test unless the tool succeeds. It returns the output.
func MustTool(t testing.TB, name string, args ...string) string {
	t.Helper()
	r := Tool(t.Context(), t, "", name, args...)
	if r.Code != 0 {
		t.Fatalf("%s %q: exit code %d\n%s%s", name, args, r.Code, r.Stdout, r.Stderr)
	}
	return r.Stdout
}
