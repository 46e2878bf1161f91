//go:build unix

package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func testRunner(t *testing.T) runner {
	return runner{out: t.Output(), logs: t.TempDir(), history: historyIn(t, t.TempDir(), "abc"), random: rand.New(rand.NewPCG(1, 2))}
}

// A soak run continues after a check fails. For each failure it prints a command that reruns the
// check with the same seed.
func TestFailuresAreListedWithTheirReplays(t *testing.T) {
	jobs := oneJob([]check{
		{name: "test a", once: true, narrow: narrowGo, command: `sh -c 'echo "--- FAIL: TestSeed$GREGOR_SEED (0s)"; exit 1'`},
		{name: "fuzz b", once: true, command: `sh -c 'echo "    go test -run=FuzzB/0a1b"; exit 1'`},
		{name: "silent", once: true, narrow: narrowMake, command: "false"},
		{name: "good", once: true, command: `sh -c 'test "$GREGOR_SOAK" = 1 && test "$RAPID_SEED" -gt 0'`},
		{name: "plain", once: true, isPlain: true, command: `test -z "$GREGOR_SEED"`},
	}...)
	t.Setenv("GREGOR_SEED", "")
	var out strings.Builder
	r := testRunner(t)
	err := report(&out, jobs, r.history, r.run(t.Context(), jobs, time.Hour))
	if err == nil {
		t.Error("got no error, want one because checks have failed")
	}
	for _, want := range []string{"replay: go test -run=FuzzB/0a1b ./b\n", " false\n", "\n2 passed, 3 failed\n"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the report lacks %q:\n%s", want, &out)
		}
	}
	seeds := regexp.MustCompile(`replay: GREGOR_SOAK=1 GREGOR_SEED=(\d+) .* -run '\^\(TestSeed(\d+)\)`).FindStringSubmatch(out.String())
	if seeds == nil || seeds[1] != seeds[2] {
		t.Errorf("want a replay of the failed test with the seed that it saw:\n%s", &out)
	}
}

func TestAnInterruptedSoakIsNoPass(t *testing.T) {
	jobs := oneJob(check{name: "good", command: "true"})
	interrupted, interrupt := context.WithCancel(t.Context())
	interrupt()
	r := testRunner(t)
	var out strings.Builder
	err := report(&out, jobs, r.history, r.run(interrupted, jobs, time.Hour))
	if err == nil || !strings.Contains(out.String(), "There was no time for: good.") {
		t.Errorf("got error %v and the report %q, want an error and the check's name", err, &out)
	}
}

func TestACheckThatSeesCtrlCBeforeTheSoakHasNotFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		interrupted, stop := context.WithTimeout(t.Context(), time.Millisecond)
		defer stop()
		if !wasInterrupted(interrupted, result{err: errors.New("signal: interrupt")}) {
			t.Error("the check counts as failed, and the soak would start the next one")
		}
	})
}

// A check has failed in one soak, and the next soak does not get to it. The second soak must still
// be reported as failed.
func TestEarlierFailureIsNoPass(t *testing.T) {
	bad, good := check{name: "bad", once: true, command: "false"}, check{name: "good", once: true, command: "true"}
	r := testRunner(t)
	r.run(t.Context(), oneJob(bad), time.Hour)
	err := report(t.Output(), oneJob(bad, good), r.history, r.run(t.Context(), oneJob(good), time.Hour))
	if err == nil || !strings.Contains(err.Error(), "ONLY='bad'") {
		t.Errorf("got error %v, want one that names the check", err)
	}
}
