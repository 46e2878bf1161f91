package main

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
)

func historyIn(t *testing.T, dir, commit string) *history {
	h, err := readHistory(filepath.Join(dir, "soak.json"), commit)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func oneJob(checks ...check) []job { return []job{{"job", time.Hour, checks}} }

// play returns the names of the checks that a soak would run, concatenated. A check whose name is
// in upper case takes an hour, and any other a minute.
func play(t *testing.T, jobs []job, h *history, duration time.Duration) (names string) {
	s := newSchedule(jobs, h, duration)
	for j, c, ok := s.next(); ok; j, c, ok = s.next() {
		took := time.Minute
		if c.name == strings.ToUpper(c.name) {
			took = time.Hour
		}
		kit.Must(t, s.finished(result{job: j.name, check: c, took: took}))
		names += c.name
		kit.Until(t, "the clock has moved", func() bool { return time.Now().After(h.last[c.name].Ended) })
	}
	return names
}

func checksNamed(names string) (checks []check) {
	for name := range strings.SplitSeq(names, "") {
		checks = append(checks, check{name: name})
	}
	return checks
}

func TestSchedule(t *testing.T) {
	for name, c := range map[string]struct {
		jobs     []job
		duration time.Duration
		want     string
	}{
		"a short soak gives each job its share": {
			[]job{{"large", 3 * time.Minute, checksNamed("abcdefgh")}, {"small", time.Minute, checksNamed("wxyz")}},
			8 * time.Minute, "awbcdxef",
		},
		"each job has a turn, although the time is up": {
			[]job{{"slow", time.Hour, checksNamed("AB")}, {"quick", time.Hour, checksNamed("ab")}}, time.Minute, "Aa",
		},
		"a whole soak runs every check, although the time is up": {oneJob(checksNamed("ABCa")...), wholeSoak, "ABCa"},
		"only a check that would end in time is repeated":        {oneJob(checksNamed("Aab")...), 65*time.Minute + time.Second, "Aababa"},
		"a check that does not depend on the seed runs once": {
			oneJob(check{name: "a", once: true}, check{name: "b"}), 4*time.Minute + time.Second, "abbb",
		},
	} {
		if got := play(t, c.jobs, historyIn(t, t.TempDir(), "abc"), c.duration); got != c.want {
			t.Errorf("%s: got the order %s, want %s", name, got, c.want)
		}
	}
}

// Each soak has time for only two of three checks. The next one must continue with the next check,
// even on another commit. A check counts as passed only for the commit on which it ran.
func TestShortSoaksCoverAllChecks(t *testing.T) {
	checks := checksNamed("abc")
	dir := t.TempDir()
	for _, want := range []struct{ commit, order, untried string }{{"abc", "ab", "c"}, {"abc", "ca", ""}, {"def", "bc", "a"}} {
		h := historyIn(t, dir, want.commit)
		order := play(t, oneJob(checks...), h, 2*time.Minute)
		_, untried := h.open(checks)
		if order != want.order || strings.Join(untried, "") != want.untried {
			t.Errorf("got the order %s and the untried checks %v, want %+v", order, untried, want)
		}
	}
}
