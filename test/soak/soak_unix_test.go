//go:build unix

package main

import (
	"context"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
)

func testRunner(t *testing.T) runner {
	return runner{out: t.Output(), logs: t.TempDir(), history: historyIn(t, t.TempDir(), "abc"), random: rand.New(rand.NewPCG(1, 2))}
}

func historyIn(t *testing.T, dir, commit string) *history {
	h, err := readHistory(filepath.Join(dir, "soak.json"), commit)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// A soak run continues after a job fails. For each failure it prints a command that reruns the job
// with the same seed.
func TestFailuresAreListedWithTheirReplays(t *testing.T) {
	jobs := []job{
		{name: "test a", kind: "a", once: true, narrow: narrowGo, command: `sh -c 'echo "--- FAIL: TestSeed$GREGOR_SEED (0s)"; exit 1'`},
		{name: "fuzz b", kind: "b", once: true, command: `sh -c 'echo "    go test -run=FuzzB/0a1b"; exit 1'`},
		{name: "silent", kind: "c", once: true, narrow: narrowMake, command: "false"},
		{name: "good", kind: "d", once: true, command: `sh -c 'test "$GREGOR_SOAK" = 1 && test "$RAPID_SEED" -gt 0'`},
	}
	var out strings.Builder
	r := testRunner(t)
	err := report(&out, jobs, r.history, r.run(t.Context(), jobs, time.Hour))
	if err == nil {
		t.Error("got no error, want one because jobs have failed")
	}
	for _, want := range []string{"replay: go test -run=FuzzB/0a1b ./b\n", " false\n", "\n1 passed, 3 failed\n"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the report lacks %q:\n%s", want, &out)
		}
	}
	seeds := regexp.MustCompile(`replay: GREGOR_SOAK=1 GREGOR_SEED=(\d+) .* -run '\^\(TestSeed(\d+)\)`).FindStringSubmatch(out.String())
	if seeds == nil || seeds[1] != seeds[2] {
		t.Errorf("want a replay of the failed test with the seed that it saw:\n%s", &out)
	}
}

// A soak run that executes no job must fail, and list the skipped jobs.
func TestNothingRunIsNoPass(t *testing.T) {
	jobs := []job{{name: "good", command: "true"}}
	interrupted, interrupt := context.WithCancel(t.Context())
	interrupt()
	r := testRunner(t)
	for name, results := range map[string][]result{
		"no time":     r.run(t.Context(), jobs, 0),
		"interrupted": r.run(interrupted, jobs, time.Hour),
	} {
		var out strings.Builder
		err := report(&out, jobs, r.history, results)
		if err == nil || !strings.Contains(out.String(), "There was no time for: good.") {
			t.Errorf("%s: got error %v and the report %q, want an error and the job's name", name, err, &out)
		}
	}
}

// TestSchedule checks three rules for the order of jobs:
//   - Quick jobs do not wait for all the slow jobs of another kind.
//   - Every job runs once before any job is repeated.
//   - A job that does not depend on the seed is never repeated.
func TestSchedule(t *testing.T) {
	jobs := []job{{name: "S", kind: "slow"}, {name: "T", kind: "slow", once: true}, {name: "a", kind: "quick"}, {name: "b", kind: "quick"}}
	if got, want := pass(t, jobs, historyIn(t, t.TempDir(), "abc"), 10), "SabTSabSab"; got != want {
		t.Errorf("got the order %s, want %s", got, want)
	}
}

// pass records the next n scheduled jobs as passed, without running them. It returns their names,
// concatenated.
func pass(t *testing.T, jobs []job, h *history, n int) (names string) {
	s := newSchedule(jobs, h)
	for range n {
		j, _ := s.next()
		if err := s.finished(result{job: j}, map[string]time.Duration{"slow": time.Hour, "quick": time.Second}[j.kind]); err != nil {
			t.Fatal(err)
		}
		names += j.name
	}
	return names
}

// Each soak run has time for only two of three jobs. The next run must continue with the next job,
// even on another Git commit. A job counts as passed only for the commit on which it ran.
func TestShortSoaksCoverAllJobs(t *testing.T) {
	jobs := []job{{name: "a"}, {name: "b", once: true}, {name: "c"}}
	dir := t.TempDir()
	for _, want := range []struct{ commit, order, untried string }{{"abc", "ab", "c"}, {"abc", "ca", ""}, {"def", "bc", "a"}} {
		h := historyIn(t, dir, want.commit)
		order := pass(t, jobs, h, 2)
		_, untried := h.open(jobs)
		if order != want.order || strings.Join(untried, "") != want.untried {
			t.Errorf("got the order %s and the untried jobs %v, want %+v", order, untried, want)
		}
	}
}

// A job has failed in one soak run, and the next run does not get to that job. The second run must
// still be reported as failed.
func TestEarlierFailureIsNoPass(t *testing.T) {
	jobs := []job{{name: "bad", once: true, command: "false"}, {name: "good", once: true, command: "true"}}
	r := testRunner(t)
	r.run(t.Context(), jobs[:1], time.Hour)
	err := report(t.Output(), jobs, r.history, r.run(t.Context(), jobs[1:], time.Hour))
	if err == nil || !strings.Contains(err.Error(), "ONLY='bad'") {
		t.Errorf("got error %v, want one that names the job", err)
	}
}

// findJobs must discover the tests in the source tree, and each suite must have a make target.
func TestFindJobs(t *testing.T) {
	const root = "../.."
	jobs, err := findJobs(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"test internal/storage/log", "test internal/controller", "fuzz internal/protocol/wire", "faults"} {
		if !slices.ContainsFunc(jobs, func(j job) bool { return j.name == want }) {
			t.Errorf("there is no job %q", want)
		}
	}
	var makefile []byte
	for _, name := range []string{"Makefile", "bench/bench.mk"} {
		makefile = append(makefile, kit.MustGet(os.ReadFile(filepath.Join(root, name)))...)
	}
	for _, j := range suites {
		if !regexp.MustCompile(`(?m)^([\w-]+ )*` + j.name + `( [\w-]+)*:`).Match(makefile) {
			t.Errorf("the Makefile has no target %s", j.name)
		}
	}
}
