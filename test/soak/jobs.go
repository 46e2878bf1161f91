package main

import (
	"fmt"
	"time"
)

// wholeSoak is the sum of the shares of all jobs. A soak of this length runs every check.
const wholeSoak = 2 * time.Hour

// job is one kind of checks.
type job struct {
	name   string
	share  time.Duration // the job's time in a whole soak; a shorter soak divides its time alike
	checks []check
}

// check is one command of a job. It should take a few minutes at most, because even the shortest
// soak lets it finish.
type check struct {
	name    string
	command string // a shell command line
	// narrow is a format string that is appended to the command to run only some tests. Its %s
	// stands for the test name pattern. It is empty if the check cannot select tests.
	narrow string
	once   bool // another seed would change little or nothing, so it runs at most once in a soak
	// isPlain is true if the check runs as in `make slow`, with fixed seeds and small sizes.
	isPlain bool
}

const (
	narrowGo   = " -run '%s'"
	narrowMake = ` TESTFLAGS="-run '%s'"`
)

// findJobs returns all jobs for the repository at root.
func findJobs(root string) ([]job, error) {
	tests, fuzzing, err := findChecks(root)
	return []job{
		{"slow", 12 * time.Minute, slowChecks},
		{"other programs", 38 * time.Minute, checksWithOtherPrograms},
		{"faults", 12 * time.Minute, faultChecks},
		{"simulations", 10 * time.Minute, simulations},
		{"benchmarks", 13 * time.Minute, benchmarks},
		{"tests", 24 * time.Minute, tests},
		{"fuzzing", 11 * time.Minute, fuzzing},
	}, err
}

// slowChecks are the steps of `make slow` that depend on timing, and of which the other jobs have
// no longer form.
var slowChecks = []check{
	{name: "e2e-slow", command: "make -k e2e-slow e2e-memory", once: true, isPlain: true},
	{name: "race-slow", command: "make race-slow", once: true, isPlain: true},
}

var checksWithOtherPrograms = []check{
	interop("mirror", "-run Mirror"),
	interop("zookeeper", "-run ZooKeeper -skip Mirror"),
	interop("migration", "-run 'Migrat|Mixed|Directory' -skip 'Mirror|ZooKeeper'"),
	interop("clients", "-skip 'Mirror|ZooKeeper|Migrat|Mixed|Directory'"),
	{name: "backup-drill", command: "make backup-drill"},
	{name: "interop-answers", command: "make interop-answers", once: true},
	withTests("upgrade"),
	withTests("s3"),
	withTests("packages"),
	{name: "web", command: "make web", once: true},
}

var faultChecks = []check{
	{name: "faults", command: "make -k faults"},
	{name: "faults-distant", command: "make faults-distant"},
	{name: "faults-mixed", command: "make faults-mixed"},
}

// Each of these takes about half a minute, and the soak repeats them until their time is up.
var simulations = []check{
	simulation("sim-replicas", 200),
	simulation("sim-nodes", 100),
	simulation("sim-groups", 40),
	simulation("sim-tiered", 40),
	simulation("sim-last-copy", 20),
	simulation("sim-mirrors", 20),
	{name: "sim-same", command: "make sim-same", once: true},
}

var benchmarks = []check{
	benchmark("bench-short"),
	benchmark("bench-small"),
	benchmark("bench-distant-small"),
	benchmark("bench-mirror-small"),
	benchmark("bench-backup-small"),
}

// interop returns the check for the part of test/interop that the flags select.
func interop(part, flags string) check {
	return check{name: "interop-" + part, command: `make interop-clients TESTFLAGS="` + flags + `"`, narrow: narrowMake, once: true}
}

func withTests(target string) check {
	return check{name: target, command: "make " + target, narrow: narrowMake, once: true}
}

func simulation(target string, seeds int) check {
	return check{name: target, command: fmt.Sprintf("make %s SEEDS=%d", target, seeds)}
}

func benchmark(target string) check {
	return check{name: target, command: "make " + target, once: true}
}
