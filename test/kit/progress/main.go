// Progress runs a command line of "go test -json", and prints each package as soon as it has ended.
//
// Without -json, go test prints the packages in a fixed order, so one slow package hides the
// results of all later packages, and the run looks stuck. It prints the output of the tests that
// fail, and with -v that of all tests. A run in which no test has passed is a failure.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// quietInterval is the time without output after which a line names the package that is running.
const quietInterval = 10 * time.Second

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: progress go test -json PACKAGE...")
		os.Exit(2)
	}
	start := time.Now()
	r := newReport(os.Stdout)
	r.isVerbose = slices.Contains(os.Args, "-v")
	cmd := exec.Command(os.Args[1], os.Args[2:]...)
	cmd.Stdout = r
	cmd.Stderr = os.Stderr
	err := r.verdict(cmd.Run())
	fmt.Printf("%d passed, %d failed, %d skipped\n", r.counts["pass"], r.counts["fail"], r.counts["skip"])
	if err != nil {
		fmt.Printf("FAIL: %v\n", err)
		os.Exit(1)
	}
	fmt.Println("The tests took", time.Since(start).Round(time.Second))
}

// event is a line of go test -json. Test is empty if the event is about the whole package.
type event struct {
	Time                          time.Time
	Action, Package, Test, Output string
	Elapsed                       float64
}

// report turns the events that are written to it into lines for people.
type report struct {
	out       io.Writer
	isVerbose bool
	unread    []byte
	printedAt time.Time

	// output holds the lines of the tests that are running or have failed, by package and test.
	output map[string]map[string][]string
	// counts holds the number of tests for each result.
	counts map[string]int
	failed []string
}

func newReport(out io.Writer) *report {
	return &report{out: out, printedAt: time.Now(), output: map[string]map[string][]string{}, counts: map[string]int{}}
}

// verdict returns why the run has failed, or nil. err is the result of the go command.
func (r *report) verdict(err error) error {
	if err != nil {
		return fmt.Errorf("%w; failed packages: %s", err, strings.Join(r.failed, " "))
	}
	if r.counts["pass"] == 0 {
		return errors.New("no test has run; with -v, each skipped test says why")
	}
	return nil
}

func (r *report) Write(p []byte) (int, error) {
	r.unread = append(r.unread, p...)
	for {
		line, rest, found := bytes.Cut(r.unread, []byte("\n"))
		if !found {
			return len(p), nil
		}
		r.unread = rest
		var e event
		if json.Unmarshal(line, &e) != nil {
			fmt.Fprintf(r.out, "%s\n", line)
			continue
		}
		r.add(e)
	}
}

func (r *report) add(e event) {
	switch e.Action {
	case "build-output":
		fmt.Fprint(r.out, e.Output)
	case "output":
		if r.isVerbose {
			fmt.Fprint(r.out, e.Output)
			return
		}
		if r.output[e.Package] == nil {
			r.output[e.Package] = map[string][]string{}
		}
		if !strings.HasPrefix(e.Output, "=== ") {
			r.output[e.Package][e.Test] = append(r.output[e.Package][e.Test], e.Output)
		}
	case "pass", "fail", "skip":
		if e.Test == "" {
			r.endPackage(e)
		} else {
			r.endTest(e)
		}
	}
}

func (r *report) endTest(e event) {
	r.counts[e.Action]++
	if e.Action != "fail" {
		delete(r.output[e.Package], e.Test)
	}
	if e.Time.Sub(r.printedAt) > quietInterval {
		r.printedAt = e.Time
		fmt.Fprintf(r.out, "... \t%s is running; %d tests have passed in all\n", e.Package, r.counts["pass"])
	}
}

func (r *report) endPackage(e event) {
	output := r.output[e.Package]
	delete(r.output, e.Package)
	r.printedAt = e.Time
	switch e.Action {
	case "pass":
		fmt.Fprintf(r.out, "ok  \t%s\t%.1fs\n", e.Package, e.Elapsed)
	case "fail":
		// The saved output also includes tests that hung or panicked, because they never report a
		// result.
		r.failed = append(r.failed, e.Package)
		for _, test := range slices.Sorted(maps.Keys(output)) {
			fmt.Fprint(r.out, strings.Join(output[test], ""))
		}
	}
}
