package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
)

const root = "../.."

func TestTheSharesMakeAWholeSoakAndEachTargetExists(t *testing.T) {
	var makefile []byte
	for _, name := range []string{"Makefile", "bench/bench.mk"} {
		makefile = append(makefile, kit.MustGet(os.ReadFile(filepath.Join(root, name)))...)
	}
	var shares time.Duration
	for _, j := range kit.MustGet(findJobs(root)) {
		shares += j.share
		if len(j.checks) == 0 {
			t.Errorf("the job %s has no check", j.name)
		}
		for _, c := range j.checks {
			target := regexp.MustCompile(`^make (?:-k )?(\S+)`).FindStringSubmatch(c.command)
			if target != nil && !regexp.MustCompile(`(?m)^`+target[1]+`:.* ## `).Match(makefile) {
				t.Errorf("the Makefile has no target %s", target[1])
			}
		}
	}
	if shares != wholeSoak {
		t.Errorf("the shares add up to %v, want %v", shares, wholeSoak)
	}
}

func TestOnlyTheTestsThatDifferInASoakAreChosen(t *testing.T) {
	dir := t.TempDir()
	for name, source := range map[string]string{
		"a/a_test.go": `package a
			func TestDirect(t *testing.T)   { rapid.Check(t, nil) }
			func TestByHelper(t *testing.T) { newWorld().run() }
			func TestPlain(t *testing.T)    { newWorld() }`,
		"a/world_test.go": `package a
			var rounds = kit.Size(1, 100)
			func newWorld() world { return newWorld() }
			func (world) run()    { _ = rounds }`,
		"b/b_test.go": `package b
			func TestPlain(t *testing.T) {}
			func FuzzB(f *testing.F)     {}`,
	} {
		kit.Must(t, os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o755))
		kit.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(source), 0o644))
	}
	tests, fuzzing, err := findChecks(dir)
	kit.Must(t, err)
	if want := `-run '^(TestByHelper|TestDirect)$'`; len(tests) != 1 || !strings.HasSuffix(tests[0].command, want) {
		t.Errorf("got the checks %v, want one with %s", tests, want)
	}
	if len(fuzzing) != 1 || fuzzing[0].name != "fuzz b" {
		t.Errorf("got the checks %v, want only fuzz b", fuzzing)
	}
}

func TestOnlyChoosesJobsAndChecks(t *testing.T) {
	jobs := []job{{"one", time.Hour, checksNamed("ab")}, {"two", time.Hour, checksNamed("cd")}, {"six", time.Hour, checksNamed("f")}}
	var got []string
	for _, j := range matching(jobs, regexp.MustCompile("one|d")) {
		for _, c := range j.checks {
			got = append(got, c.name)
		}
	}
	if want := []string{"a", "b", "d"}; !slices.Equal(got, want) {
		t.Errorf("got the checks %v, want %v", got, want)
	}
}
