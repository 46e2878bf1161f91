package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// runner runs one check at a time, because some of them compare times and need the machine for
// themselves.
type runner struct {
	out     io.Writer // gets a line for each check
	logs    string    // the directory for the output of the checks
	history *history
	random  *rand.Rand
}

// result is one run of a check.
type result struct {
	job     string
	check   check
	command string // the command line, including the seeds
	log     string // the path of the output, which is kept only after a failure
	took    time.Duration
	err     error
}

// run runs the checks that the schedule chooses. An interrupted check is left out of the results.
func (r runner) run(interrupted context.Context, jobs []job, duration time.Duration) (results []result) {
	s := newSchedule(jobs, r.history, duration)
	for j, c, ok := s.next(); ok; j, c, ok = s.next() {
		fmt.Fprintf(r.out, "%-50s", c.name)
		done := r.runOne(j, c)
		if wasInterrupted(interrupted, done) {
			fmt.Fprintln(r.out, "interrupted")
			break
		}
		verdict := "ok"
		if done.err != nil {
			verdict = "FAILED"
		}
		fmt.Fprintf(r.out, "%-7s %4.0f s\n", verdict, done.took.Seconds())
		if err := s.finished(done); err != nil {
			fmt.Fprintln(r.out, "The next soak will not know this result:", err)
		}
		results = append(results, done)
	}
	return results
}

// wasInterrupted reports whether a signal has ended a check. The signal goes to the whole process
// group, so the check can die of it before this process has seen it.
func wasInterrupted(interrupted context.Context, done result) bool {
	if done.err != nil {
		select {
		case <-interrupted.Done():
		case <-time.After(time.Second):
		}
	}
	return interrupted.Err() != nil
}

func (r runner) runOne(j job, c check) result {
	seed := 1 + r.random.Uint64N(1<<40) // rapid treats 0 as no seed
	done := result{
		job:     j.name,
		check:   c,
		command: c.command,
		log:     filepath.Join(r.logs, fmt.Sprintf("%s-%d.log", strings.NewReplacer(" ", "-", "/", "-").Replace(c.name), seed)),
	}
	if !c.isPlain {
		done.command = fmt.Sprintf("GREGOR_SOAK=1 GREGOR_SEED=%d RAPID_SEED=%d %s", seed, seed, c.command)
	}
	began := time.Now()
	done.err = runShell(done.command, done.log)
	done.took = time.Since(began)
	if done.err == nil {
		_ = os.Remove(done.log) // a file that stays does no harm
	}
	return done
}

func runShell(command, log string) error {
	output, err := os.Create(log)
	if err != nil {
		return err
	}
	defer output.Close()
	cmd := exec.Command("sh", "-c", command)
	cmd.Stdout = output
	cmd.Stderr = output
	return cmd.Run()
}
