//go:build unix

package gate

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"gregor/test/kit"
)

// runSteps runs test/steps with a make whose target "bad" fails.
func runSteps(t *testing.T, steps ...string) (output string, exitCode int) {
	kit.Needs(t, "bash")
	fakeMake := filepath.Join(t.TempDir(), "make")
	kit.Must(t, os.WriteFile(fakeMake, []byte("#!/bin/sh\necho \"made $3\"\n[ \"$3\" != bad ]\n"), 0o755))
	cmd := exec.Command("../../steps", steps...)
	cmd.Env = append(os.Environ(), "MAKE="+fakeMake)
	text, _ := cmd.CombinedOutput() // the exit code tells the result
	return string(text), cmd.ProcessState.ExitCode()
}

func TestAFailedStepFailsTheCheckAndTheOthersStillRun(t *testing.T) {
	for _, c := range []struct {
		steps    []string
		exitCode int
		output   string
	}{
		{[]string{"one&", "two"}, 0, `made two.*made one.*steps: 2 passed, 0 failed`},
		{[]string{"bad", "two"}, 1, `made bad.*made two.* s  FAILED  make bad\n.* s  ok      make two\n`},
		{[]string{"bad&", "two"}, 1, `made two.*made bad.*steps: 1 passed, 1 failed`},
	} {
		output, exitCode := runSteps(t, c.steps...)
		if exitCode != c.exitCode || !regexp.MustCompile("(?s)"+c.output).MatchString(output) {
			t.Errorf("%q: got the exit code %d and\n%s\nwant %d and %q", c.steps, exitCode, output, c.exitCode, c.output)
		}
	}
}
