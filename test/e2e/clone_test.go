package e2e

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"gregor/test/kit"
)

// git must check out Windows batch files with CRLF, and shell scripts, sources and sample configs
// with LF, regardless of core.autocrlf.
func TestCloneKeepsLineEnds(t *testing.T) {
	if err := exec.Command("git", "-C", kit.Root(), "cat-file", "-e", "HEAD:bin/gregor").Run(); err != nil {
		kit.Missing(t, "git and a clone: %v", err)
	}
	names := []string{
		"bin/gregor", "bin/kafka-topics.sh", "bin/windows/gregor.bat",
		"cmd/gregor/build.sh", "Makefile", "gregor.go", "config/server.properties",
	}
	for _, autocrlf := range []string{"true", "false"} {
		for _, name := range names {
			cmd := exec.Command("git", "-c", "core.autocrlf="+autocrlf, "cat-file", "--filters", "HEAD:"+name)
			cmd.Dir, cmd.Stderr = kit.Root(), os.Stderr
			text, err := cmd.Output()
			if got, want := bytes.Contains(text, []byte("\r\n")), filepath.Ext(name) == ".bat"; err != nil || got != want {
				t.Errorf("core.autocrlf=%s: %s has CRLF: %v, want %v (%v)", autocrlf, name, got, want, err)
			}
		}
	}
}
