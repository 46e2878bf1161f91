package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
)

var (
	failedTest   = regexp.MustCompile(`(?m)^--- FAIL: (\w+)`)
	failingInput = regexp.MustCompile(`go test -run=\S+`) // Go's advice after it has written an input to testdata
)

// report prints each failure with the command that reproduces it, the time of each job, and the
// checks that have not run on this commit. It returns an error in these cases:
//   - No check ran.
//   - A check failed in this soak.
//   - A check failed in an earlier soak, and has not passed since.
func report(out io.Writer, jobs []job, h *history, results []result) error {
	failed := 0
	for _, r := range results {
		if r.err == nil {
			continue
		}
		failed++
		output, _ := os.ReadFile(r.log) // without the log, the whole check is replayed
		fmt.Fprintf(out, "\nFAILED: %s (%v)\n  output: %s\n", r.check.name, r.err, r.log)
		for _, command := range replays(r, string(output)) {
			fmt.Fprintf(out, "  replay: %s\n", command)
		}
	}
	fmt.Fprintln(out)
	var checks []check
	for _, j := range jobs {
		reportJob(out, j, results)
		checks = append(checks, j.checks...)
	}
	stillFailing, left := h.open(checks)
	fmt.Fprintf(out, "\n%d of %d checks have passed on %s, in this soak or an earlier one.\n",
		len(checks)-len(stillFailing)-len(left), len(checks), h.commit)
	if len(left) > 0 {
		fmt.Fprintf(out, "There was no time for: %s.\n", strings.Join(left, ", "))
		fmt.Fprintln(out, "The next soak begins with the checks that ran longest ago.")
	}
	fmt.Fprintf(out, "\n%d passed, %d failed\n", len(results)-failed, failed)
	if len(results) == 0 {
		return errors.New("no check has run")
	}
	if failed > 0 {
		return errors.New("each failure is a bug: fix it, and put its seed or input into the gate (see docs/testing.md)")
	}
	if len(stillFailing) > 0 {
		return fmt.Errorf("some checks have failed in an earlier soak; run them again with ONLY='%s'", strings.Join(stillFailing, "|"))
	}
	return nil
}

func reportJob(out io.Writer, j job, results []result) {
	var took time.Duration
	ran := map[string]bool{}
	for _, r := range results {
		if r.job == j.name {
			took += r.took
			ran[r.check.name] = true
		}
	}
	fmt.Fprintf(out, "%-16s %5.0f s  %d of %d checks\n", j.name, took.Seconds(), len(ran), len(j.checks))
}

// replays returns the commands that reproduce a failure. Where possible, they run only the tests
// that failed.
func replays(r result, output string) (commands []string) {
	if pkg, ok := strings.CutPrefix(r.check.name, "fuzz "); ok {
		for _, advice := range failingInput.FindAllString(output, -1) {
			commands = append(commands, advice+" ./"+pkg)
		}
	}
	if len(commands) > 0 {
		return commands
	}
	var tests []string
	for _, match := range failedTest.FindAllStringSubmatch(output, -1) {
		tests = append(tests, match[1])
	}
	if len(tests) == 0 || r.check.narrow == "" {
		return []string{r.command}
	}
	slices.Sort(tests)
	// End the pattern with \b instead of $, because make would expand a dollar sign.
	pattern := `^(` + strings.Join(slices.Compact(tests), "|") + `)\b`
	return []string{r.command + fmt.Sprintf(r.check.narrow, pattern)}
}
