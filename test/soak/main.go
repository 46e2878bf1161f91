// Command soak runs the checks that are random, long or timed, for a given time. `make soak` starts
// it in the root of the repository. It goes on after a failure, and at the end lists each one with
// the command that replays it.
//
// Each check is a job. The soak runs one job at a time, starting with the job that ran longest ago.
// A history in the user's cache stores when each job last ran and whether it passed, so several
// short soaks together cover all jobs. The final report also names the jobs that have not run on
// this commit.
//
// A package becomes a job automatically if its tests contain a fuzz target, use rapid, or take a
// seed, size or time limit from test/kit. A check with its own Makefile target needs an entry in
// suites.
package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

func main() {
	duration := flag.Duration("for", 20*time.Minute, "no job starts after this time")
	only := flag.String("only", "", "a regular expression: run only the jobs with such a name")
	logs := flag.String("logs", "build/soak", "the directory for the output of the jobs")
	flag.Parse()
	if err := soak(*duration, *only, *logs); err != nil {
		fmt.Fprintln(os.Stderr, "soak:", err)
		os.Exit(1)
	}
}

func soak(duration time.Duration, only, logs string) error {
	wanted, err := regexp.Compile(only)
	if err != nil {
		return fmt.Errorf("ONLY must be a regular expression: %w", err)
	}
	jobs, err := findJobs(".")
	if err != nil {
		return err
	}
	jobs = slices.DeleteFunc(jobs, func(j job) bool { return !wanted.MatchString(j.name) })
	if len(jobs) == 0 {
		return fmt.Errorf(
			"no job has a name like %s; examples are faults, bench-short, test internal/storage/log and fuzz internal/protocol/wire", only)
	}
	if err := os.MkdirAll(logs, 0o755); err != nil {
		return err
	}
	earlier, err := historyOfUser()
	if err != nil {
		return err
	}
	// Ctrl-C also reaches the job that runs, because it is in the same process group.
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	r := runner{out: os.Stdout, logs: logs, history: earlier, random: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))}
	return report(os.Stdout, jobs, earlier, r.run(interrupted, jobs, duration))
}

// historyOfUser reads the record of earlier soak runs. It is kept in the user's cache directory, so
// that it survives `make clean` and is shared by all clones of the repository.
func historyOfUser() (*history, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, err
	}
	commit, err := exec.Command("git", "describe", "--always", "--dirty", "--abbrev=8").Output()
	if err != nil {
		return nil, fmt.Errorf("git cannot name the commit; run the soak in a clone of the repository: %w", err)
	}
	return readHistory(filepath.Join(cache, "gregor", "soak.json"), strings.TrimSpace(string(commit)))
}
