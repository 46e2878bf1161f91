package kit

import (
	"os/exec"
	"runtime"
	"strings"
	"testing"
)

// OddName is a file or group name with characters that are special in shells, lists, patterns, URLs
// and properties files.
const OddName = "-Acme, Inc's \"größe\" $HOME ${HOME} `a` \\u *[a]? 5%s #1;&\nb "

// Shell returns the process that runs a command as if it was pasted into sh. It skips the test on
// Windows.
func Shell(t testing.TB, command string) *exec.Cmd {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("commands are printed for cmd.exe")
	}
	return exec.Command("sh", "-c", command)
}

// ShellWords returns the arguments into which sh splits a command.
func ShellWords(t testing.TB, command string) []string {
	t.Helper()
	cmd := Shell(t, `printf '%s\0' `+command)
	cmd.Dir = t.TempDir()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("sh cannot read %s: %v: %s", command, err, out)
	}
	return strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
}
