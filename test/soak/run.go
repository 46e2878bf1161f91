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

// runner runs one job at a time, because some of them compare times and need the machine for
// themselves.
type runner struct {
	out     io.Writer // gets a line for each job
	logs    string    // the directory for the output of the jobs
	history *history
	random  *rand.Rand
}

// result is one run of a job.
type result struct {
	job     job
	command string // the command line, including the seeds
	log     string // the path of the output, which is kept only after a failure
	err     error
}

// run runs one job after another until duration has passed, and lets the last job finish. An
// interrupted job is left out of the results.
func (r runner) run(interrupted context.Context, jobs []job, duration time.Duration) (results []result) {
	s := newSchedule(jobs, r.history)
	for end := time.Now().Add(duration); time.Now().Before(end); {
		j, ok := s.next()
		if !ok {
			break
		}
		fmt.Fprintf(r.out, "%-45s", j.name)
		began := time.Now()
		done := r.runOne(j)
		took := time.Since(began)
		if interrupted.Err() != nil {
			fmt.Fprintln(r.out, "interrupted")
			break
		}
		verdict := "ok"
		if done.err != nil {
			verdict = "FAILED"
		}
		fmt.Fprintf(r.out, "%-7s %4.0f s\n", verdict, took.Seconds())
		if err := s.finished(done, took); err != nil {
			fmt.Fprintln(r.out, "The next soak will not know this result:", err)
		}
		results = append(results, done)
	}
	return results
}

func (r runner) runOne(j job) result {
	seed := 1 + r.random.Uint64N(1<<40) // rapid treats 0 as no seed
	done := result{
		job:     j,
		command: fmt.Sprintf("GREGOR_SOAK=1 GREGOR_SEED=%d RAPID_SEED=%d %s", seed, seed, j.command),
		log:     filepath.Join(r.logs, fmt.Sprintf("%s-%d.log", strings.NewReplacer(" ", "-", "/", "-").Replace(j.name), seed)),
	}
	done.err = runShell(done.command, done.log)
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
