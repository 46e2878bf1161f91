package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"
)

// keptFailures is how many outputs of failures each test keeps.
const keptFailures = 5

var (
	// frameLine matches the lines that package testing prints around the messages of a test.
	frameLine = regexp.MustCompile(`(?m)^\s*(===|---|PASS$).*\n`)
	// wayToRun matches a target of make, a variable or a flag in the message of a skipped test.
	wayToRun = regexp.MustCompile(`\bmake [a-z]|GREGOR_[A-Z]| -[a-z]`)
)

// suite is the chosen tests of one package.
type suite struct {
	dir, binary string
	mu          sync.Mutex // guards the fields of the tests
	tests       []*test
}

type test struct {
	name         string
	runs, failed int      // a skip is no run
	skipped      string   // what the test has said when it was skipped
	logs         []string // the files with the output of failures
}

func newSuite(dir, binary string, names []string) *suite {
	s := &suite{dir: dir, binary: binary}
	for _, name := range names {
		s.tests = append(s.tests, &test{name: name})
	}
	return s
}

// repeat runs the tests in turn, count times each. Runs that have started before the deadline go on
// to their end, because a killed test would leave its brokers running.
func (s *suite) repeat(count, copies int, deadline time.Time) {
	slots := make(chan struct{}, copies)
	var running sync.WaitGroup
	defer running.Wait()
	for i := range count * len(s.tests) {
		slots <- struct{}{}
		if time.Now().After(deadline) {
			return
		}
		running.Go(func() {
			s.run(s.tests[i%len(s.tests)])
			<-slots
		})
	}
}

// run runs a test once, unless it has only been skipped so far.
func (s *suite) run(t *test) {
	s.mu.Lock()
	onlySkips := t.skipped != "" && t.runs == 0
	s.mu.Unlock()
	if onlySkips {
		return
	}
	// With more threads than cores, the system also interrupts the goroutines of one test.
	cmd := exec.Command(s.binary, "-test.run=^"+t.name+"$", "-test.v", "-test.cpu=4", "-test.timeout=5m")
	cmd.Dir = s.dir
	cmd.WaitDelay = 5 * time.Second // a child of the test may keep the output open
	out, err := cmd.CombinedOutput()

	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err != nil:
		t.runs++
		t.failed++
		if len(t.logs) < keptFailures {
			t.logs = append(t.logs, s.keep(t, fmt.Sprintf("%s%v\n", out, err)))
		}
	case strings.Contains(string(out), "--- PASS: "+t.name+" ("):
		t.runs++
	default: // The test was skipped, or TestMain has not run it.
		t.skipped = "it says: " + strings.TrimSpace(frameLine.ReplaceAllString(string(out), ""))
	}
}

// keep writes the output of a failure to a new file, and returns its path. If that fails, it
// returns the output.
func (s *suite) keep(t *test, output string) string {
	dir := filepath.Join("build", "stress", s.dir)
	path := filepath.Join(dir, fmt.Sprintf("%s-%s-%d.log", t.name, time.Now().Format("0102-150405"), t.failed))
	if os.MkdirAll(dir, 0o755) != nil || os.WriteFile(path, []byte(output), 0o644) != nil {
		return output
	}
	return path
}

// report prints the result of each test.
func (s *suite) report(out io.Writer) (passed bool) {
	passed = true
	for _, t := range s.tests {
		name := s.dir + ":" + t.name
		switch {
		case t.failed > 0:
			passed = false
			fmt.Fprintf(out, "FAIL     %s: failed in %d of %d runs\n", name, t.failed, t.runs)
			for _, log := range t.logs {
				fmt.Fprintf(out, "         output: %s\n", log)
			}
			fmt.Fprintf(out, "         replay: make stress ONLY=%s\n", name)
		case t.runs > 0:
			fmt.Fprintf(out, "ok       %s: failed in 0 of %d runs\n", name, t.runs)
		case t.skipped == "":
			passed = false
			fmt.Fprintf(out, "FAIL     %s: not run, because the time was up; run it with make stress ONLY=%[1]s\n", name)
		case wayToRun.MatchString(t.skipped):
			fmt.Fprintf(out, "not run  %s: %s\n", name, t.skipped)
		default:
			passed = false
			fmt.Fprintf(out, "FAIL     %s: not run, and it names no target, variable or flag that runs it; %s\n", name, t.skipped)
		}
	}
	return passed
}
