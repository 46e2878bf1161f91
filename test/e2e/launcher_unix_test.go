//go:build unix

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/test/kit"
)

// fakeGo is a fake go command. It prints progress like `go build -v`, and writes a program that
// echoes its arguments. It fails if $FAIL is set.
const fakeGo = `#!/bin/sh
while [ "$1" != -o ]; do shift; done
echo "go: downloading example.org/library v1.0.0" >&2
i=0
while [ $i -lt 200 ]; do i=$((i+1)); echo "example.org/library/part$i" >&2; done
if [ -n "${FAIL:-}" ]; then echo "internal/x.go:3:1: syntax error" >&2; exit 1; fi
printf '#!/bin/sh\necho "built runs with $*"\n' >"$2"
chmod +x "$2"
`

// TestLauncher checks the bin/gregor script. If the binary is missing, the script must build it,
// show progress, and report errors. If the user cannot write to the checkout, the script must run
// the existing binary even if it is outdated.
func TestLauncher(t *testing.T) {
	root, err := os.MkdirTemp("", "launcher") // not t.TempDir, which others may not enter
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(root) })
	files := map[string]string{"tools/go": fakeGo, "internal/x.go": "", "gregor.go": "", "go.mod": "", "go.sum": ""}
	readlink, err := exec.LookPath("readlink")
	if err != nil {
		t.Fatal(err)
	}
	// As on older versions of macOS, flock and readlink -f fail.
	files["tools/flock"] = "#!/bin/sh\nexit 127\n"
	files["tools/readlink"] = "#!/bin/sh\n[ \"$1\" != -f ] && exec " + readlink + " \"$@\"\n"
	files["internal/base/buildinfo/VERSION"] = "1.2.0\n"
	files["build/.building"] = "99999999\n" // the lock of a build that was killed
	for _, name := range []string{"bin/gregor", "bin/kafka-topics.sh", "cmd/gregor/build.sh", "cmd/gregor/version.sh"} {
		script, err := os.ReadFile(filepath.Join(kit.Root(), name))
		if err != nil {
			t.Fatal(err)
		}
		files[name] = string(script)
	}
	for name, text := range files {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Chmod(root, 0o755); err != nil {
		t.Fatal(err)
	}
	for link, target := range map[string]string{
		"my topics": filepath.Join(root, "tools", "topics"), "tools/topics": "../bin/kafka-topics.sh",
	} {
		if err := os.Symlink(target, filepath.Join(root, link)); err != nil {
			t.Fatal(err)
		}
	}
	run := func(as *syscall.Credential, env ...string) (string, error) {
		cmd := exec.CommandContext(kit.Context(t), filepath.Join(root, "my topics"), "--list")
		cmd.Env = append([]string{"PATH=" + filepath.Join(root, "tools") + ":" + os.Getenv("PATH")}, env...)
		cmd.Dir = root
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: as}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	expect := func(what, out string, err error, fails bool, lines ...string) {
		t.Helper()
		if (err != nil) != fails {
			t.Errorf("%s: %v", what, err)
		}
		for _, line := range lines {
			if !strings.Contains(out, line) {
				t.Errorf("%s: %q is missing in\n%s", what, line, out)
			}
		}
	}

	out, err := run(nil, "FAIL=1")
	expect("a build that fails", out, err, true, "internal/x.go:3:1: syntax error", "gregor: the build failed, see above")
	out, err = run(nil)
	expect("the first run", out, err, false, "gregor: building ", "gregor: downloading example.org/library v1.0.0\n",
		"gregor: 100 packages compiled\n",
		"gregor: 200 packages compiled\n", "gregor: built in ", "built runs with topics --list\n")
	if out, err = run(nil); err != nil || out != "built runs with topics --list\n" {
		t.Errorf("the second run: %v\n%s", err, out)
	}

	if err := os.Remove(filepath.Join(root, "build", "gregor")); err != nil {
		t.Fatal(err)
	}
	outputs := make(chan string)
	for range 3 {
		go func() {
			out, _ := run(nil) // the output is checked below
			outputs <- out
		}()
	}
	out = <-outputs + <-outputs + <-outputs
	if strings.Count(out, "gregor: building ") != 1 || strings.Count(out, "built runs") != 3 {
		t.Errorf("three scripts at once must build once and run three times:\n%s", out)
	}

	later := time.Now().Add(time.Hour)
	if err := os.Chtimes(filepath.Join(root, "internal", "x.go"), later, later); err != nil {
		t.Fatal(err)
	}
	var other *syscall.Credential
	if os.Getuid() == 0 { // root may write everywhere
		other = &syscall.Credential{Uid: 65534, Gid: 65534}
	} else {
		for _, dir := range []string{"build", "."} {
			dir = filepath.Join(root, dir)
			if err := os.Chmod(dir, 0o555); err != nil {
				t.Fatal(err)
			}
			defer os.Chmod(dir, 0o755)
		}
	}
	out, err = run(other)
	expect("somebody who may not build", out, err, false, "is older than its sources", "built runs with topics --list\n")
	if os.Getuid() == 0 {
		if err := os.RemoveAll(filepath.Join(root, "build")); err != nil {
			t.Fatal(err)
		}
		out, err = run(other)
		expect("somebody who may not build what is missing", out, err, true, "is not built yet", "Ask its owner to run 'make'")
	}
}
