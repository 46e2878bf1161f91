// Stress repeats tests on an overloaded machine, to find those that fail only now and then. It is
// the program behind `make stress`, and runs in the root of the repository.
//
// It chooses the tests that are new or changed since a commit, also in files that are not
// committed. A test has changed if its own code has, or a declaration in the package's test files
// that it uses, or the package's testdata.
//
// Each run is one test in a process of its own. The exit code is 1 if a run has failed, or if a
// test has not run at all and does not say how to run it.
package main

import (
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"time"
)

type options struct {
	since, only   string
	count, copies int
	limit         time.Duration
}

func main() {
	var o options
	flag.StringVar(&o.since, "since", "", "the `commit` to compare with (default: the merge base with the upstream branch or origin/main)")
	flag.StringVar(&o.only, "only", "", "repeat these tests instead: `PACKAGE[:REGEX]`, where REGEX matches whole names")
	flag.IntVar(&o.count, "count", 100, "how often to run each test at most")
	flag.IntVar(&o.copies, "copies", 4*runtime.NumCPU(), "how many tests run at once")
	flag.DurationVar(&o.limit, "for", 5*time.Minute, "no run starts after this time, which begins when the tests are built")
	flag.Parse()
	if flag.NArg() > 0 || o.count < 1 || o.copies < 1 {
		flag.Usage()
		os.Exit(2)
	}
	passed, err := stress(o, os.Stdout)
	if err != nil {
		fmt.Fprintln(os.Stderr, "stress:", err)
	}
	if !passed {
		os.Exit(1)
	}
}

// stress chooses, builds and repeats the tests, and prints the result of each.
func stress(o options, out io.Writer) (passed bool, err error) {
	var chosen selection
	if o.only != "" {
		chosen, err = namedTests(o.only)
	} else {
		chosen, err = changedTests(o.since)
	}
	if err != nil {
		return false, err
	}
	if len(chosen) == 0 {
		fmt.Fprintln(out, "No test is new or changed.")
		return true, nil
	}
	scratch, err := os.MkdirTemp("", "gregor-stress-")
	if err != nil {
		return false, err
	}
	defer os.RemoveAll(scratch)
	var suites []*suite
	for i, dir := range slices.Sorted(maps.Keys(chosen)) {
		s := newSuite(dir, filepath.Join(scratch, fmt.Sprint(i, ".test.exe")), chosen[dir])
		fmt.Fprintf(out, "building %s\n", dir)
		build := exec.Command("go", "test", "-vet=off", "-c", "-o", s.binary)
		build.Dir = dir
		if text, err := build.CombinedOutput(); err != nil {
			return false, fmt.Errorf("build the tests of %s: %w\n%s", dir, err, text)
		}
		suites = append(suites, s)
	}
	passed = true
	end := time.Now().Add(o.limit)
	for i, s := range suites {
		// The time that a package does not use goes to those after it.
		share := time.Until(end) / time.Duration(len(suites)-i)
		s.repeat(o.count, o.copies, time.Now().Add(share))
		passed = s.report(out) && passed
	}
	return passed, nil
}
