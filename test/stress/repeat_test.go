package main

import (
	"os"
	"strings"
	"testing"
	"time"
)

const samples = `package p

import (
	"os"
	"testing"
)

func TestPasses(t *testing.T) {}

func TestFailsOnce(t *testing.T) {
	if os.Mkdir("failed", 0o755) == nil {
		t.Fatal("bad luck")
	}
}

func TestSkipsWithAdvice(t *testing.T) { t.Skip("run make faults") }

func TestSkipsWithoutAdvice(t *testing.T) { t.Skip("not here") }
`

func TestStressReportsEachResult(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "go.mod", "module sample\n")
	write(t, "p/p_test.go", samples)
	var out strings.Builder
	passed, err := stress(options{only: "p", count: 3, copies: 2, limit: time.Hour}, &out)
	if passed || err != nil {
		t.Errorf("got passed=%v and the error %v, want a failure without an error", passed, err)
	}
	for _, want := range []string{
		"ok       p:TestPasses: failed in 0 of 3 runs\n",
		"FAIL     p:TestFailsOnce: failed in 1 of 3 runs\n",
		"replay: make stress ONLY=p:TestFailsOnce\n",
		"not run  p:TestSkipsWithAdvice: it says: p_test.go:16: run make faults\n",
		"FAIL     p:TestSkipsWithoutAdvice: not run",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("got\n%s\nwant %q in it", &out, want)
		}
	}
	_, rest, _ := strings.Cut(out.String(), "output: ")
	path, _, _ := strings.Cut(rest, "\n")
	if got, err := os.ReadFile(path); !strings.Contains(string(got), "bad luck") {
		t.Errorf("the file %q has %q (%v), want the message of the failure", path, got, err)
	}
}

func TestATestThatHasNotRunMustSayHowToRunIt(t *testing.T) {
	for skipped, want := range map[string]bool{
		"run make faults": true, "GREGOR_SOAK=1 runs it": true, "needs -mutants": true, "the test needs the program zsh": false,
	} {
		s := &suite{tests: []*test{{name: "TestA", skipped: skipped}}}
		if got := s.report(new(strings.Builder)); got != want {
			t.Errorf("after the message %q: got passed=%v, want %v", skipped, got, want)
		}
	}
}

func TestNoRunStartsAfterTheDeadline(t *testing.T) {
	s := newSuite("p", "no-such-program", []string{"TestA"})
	s.repeat(100, 2, time.Now().Add(-time.Second))
	var out strings.Builder
	if passed := s.report(&out); passed || !strings.Contains(out.String(), "not run, because the time was up") {
		t.Errorf("got passed=%v and %q, want a failure because the time was up", passed, &out)
	}
}
