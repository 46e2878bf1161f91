// Command soak runs the checks that are random, long or timed, for a given time. `make soak` starts
// it in the root of the repository. It goes on after a failure, and at the end lists each one with
// the command that replays it.
//
// The checks belong to seven jobs, each with a share of the time. A soak of two hours runs every
// check, and spends the remaining time on new seeds. A shorter one gives each job its share, and
// begins with the checks that ran longest ago, so several short soaks together cover all of them.
// A history in the user's cache stores when each check last ran, and whether it passed.
//
// A test is found automatically if it is a fuzz target, uses rapid, or takes a seed, size or time
// limit from test/kit. A check with its own Makefile target needs an entry in jobs.go.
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
	duration := flag.Duration("for", wholeSoak, "how long the soak takes")
	only := flag.String("only", "", "a regular expression: run only the jobs and checks with such a name")
	logs := flag.String("logs", "build/soak", "the directory for the output of the checks")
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
	jobs = matching(jobs, wanted)
	if len(jobs) == 0 {
		return fmt.Errorf(
			"no job or check has a name like %s; examples are faults, bench-short and test internal/storage/log", only)
	}
	if err := os.MkdirAll(logs, 0o755); err != nil {
		return err
	}
	earlier, err := historyOfUser()
	if err != nil {
		return err
	}
	// Ctrl-C also reaches the check that runs, because it is in the same process group.
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	r := runner{out: os.Stdout, logs: logs, history: earlier, random: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))}
	return report(os.Stdout, jobs, earlier, r.run(interrupted, jobs, duration))
}

// matching returns the jobs with a wanted name, and of the other jobs the checks with such a name.
func matching(jobs []job, wanted *regexp.Regexp) (chosen []job) {
	for _, j := range jobs {
		if !wanted.MatchString(j.name) {
			j.checks = slices.DeleteFunc(slices.Clone(j.checks), func(c check) bool { return !wanted.MatchString(c.name) })
		}
		if len(j.checks) > 0 {
			chosen = append(chosen, j)
		}
	}
	return chosen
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
