// Package tooltest runs tools in tests.
package tooltest

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/base/freeport"
	"gregor/internal/cli/tool"
)

// Run runs a tool with this standard input, and returns its exit code and what it printed.
func Run(t testing.TB, c tool.Command, stdin string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, err bytes.Buffer
	code = c.Exec(t.Context(), args, tool.IO{In: strings.NewReader(stdin), Out: &out, Err: &err})
	return code, out.String(), err.String()
}

// ClosedPort returns an address that nothing listens on.
func ClosedPort(t testing.TB) string {
	t.Helper()
	p, err := freeport.Reserve()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Release)
	return p.Addr
}

// WriteFiles writes files, which maps relative paths to contents, into a new temporary directory.
// It creates subdirectories as needed.
func WriteFiles(t testing.TB, files map[string]string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
