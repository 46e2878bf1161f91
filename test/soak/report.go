package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
)

var (
	failedTest   = regexp.MustCompile(`(?m)^--- FAIL: (\w+)`)
	failingInput = regexp.MustCompile(`go test -run=\S+`) // Go's advice after it has written an input to testdata
)

// report prints each failure with the command that reproduces it, and lists the jobs that have not
// run on this commit. It returns an error in these cases:
//   - No job ran.
//   - A job failed in this soak run.
//   - A job failed in an earlier soak run, and has not passed since.
func report(out io.Writer, jobs []job, h *history, results []result) error {
	failed := 0
	for _, r := range results {
		if r.err == nil {
			continue
		}
		failed++
		output, _ := os.ReadFile(r.log) // without the log, the whole job is replayed
		fmt.Fprintf(out, "\nFAILED: %s (%v)\n  output: %s\n", r.job.name, r.err, r.log)
		for _, command := range replays(r, string(output)) {
			fmt.Fprintf(out, "  replay: %s\n", command)
		}
	}
	stillFailing, left := h.open(jobs)
	fmt.Fprintf(out, "\n%d of %d jobs have passed on %s, in this soak or an earlier one.\n",
		len(jobs)-len(stillFailing)-len(left), len(jobs), h.commit)
	if len(left) > 0 {
		fmt.Fprintf(out, "There was no time for: %s.\nThe next soak begins with the jobs that ran longest ago.\n", strings.Join(left, ", "))
	}
	fmt.Fprintf(out, "\n%d passed, %d failed\n", len(results)-failed, failed)
	if len(results) == 0 {
		return errors.New("no job has run")
	}
	if failed > 0 {
		return errors.New("each failure is a bug: fix it, and put its seed or input into the gate (see docs/testing.md)")
	}
	if len(stillFailing) > 0 {
		return fmt.Errorf("some jobs have failed in an earlier soak; run them again with ONLY='%s'", strings.Join(stillFailing, "|"))
	}
	return nil
}

// replays returns the commands that reproduce a failure. Where possible, they run only the tests
// that failed.
func replays(r result, output string) (commands []string) {
	if pkg, ok := strings.CutPrefix(r.job.name, "fuzz "); ok {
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
	if len(tests) == 0 || r.job.narrow == "" {
		return []string{r.command}
	}
	slices.Sort(tests)
	// End the pattern with \b instead of $, because make would expand a dollar sign.
	pattern := `^(` + strings.Join(slices.Compact(tests), "|") + `)\b`
	return []string{r.command + fmt.Sprintf(r.job.narrow, pattern)}
}
