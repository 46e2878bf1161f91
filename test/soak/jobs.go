package main

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// job is one check of the soak.
type job struct {
	name string
	// kind is the job's category. Among jobs that have never run, the scheduler prefers the
	// category that has used the least time.
	kind    string
	command string // a shell command line
	// narrow is a format string that is appended to the command to run only some tests. Its %s
	// stands for the test name pattern. It is empty if the job cannot select tests.
	narrow string
	once   bool // another seed would change nothing, so it runs at most once in a soak
}

const (
	narrowGo   = " -run '%s'"
	narrowMake = ` TESTFLAGS="-run '%s'"`
)

// suites are the jobs that have a target in the Makefile.
var suites = []job{
	{name: "faults", kind: "faults", command: "make -k faults"},
	{name: "faults-distant", kind: "faults", command: "make faults-distant"},
	{name: "faults-mixed", kind: "faults", command: "make faults-mixed"},
	{name: "interop-clients", kind: "interop", command: "make interop-clients", narrow: narrowMake},
	{name: "interop-answers", kind: "interop", command: "make interop-answers", narrow: narrowMake},
	{name: "upgrade", kind: "releases", command: "make upgrade", narrow: narrowMake},
	{name: "s3", kind: "interop", command: "make s3", narrow: narrowMake},
	{name: "packages", kind: "releases", command: "make packages", narrow: narrowMake},
	{name: "platforms", kind: "platforms", command: "make platforms", narrow: narrowMake, once: true},
	{name: "web", kind: "releases", command: "make web", narrow: narrowMake},
	{name: "bench-short", kind: "speed", command: "make bench-short", once: true},
	{name: "bench-small", kind: "speed", command: "make bench-small", once: true},
	{name: "bench-distant-small", kind: "speed", command: "make bench-distant-small", once: true},
	{name: "bench-mirror-small", kind: "speed", command: "make bench-mirror-small", once: true},
	{name: "bench-backup-small", kind: "speed", command: "make bench-backup-small", once: true},
	{name: "sim-nodes", kind: "nodes", command: "make sim-nodes SEEDS=1000"},
	{name: "sim-groups", kind: "nodes", command: "make sim-groups SEEDS=200"},
	{name: "sim-tiered", kind: "nodes", command: "make sim-tiered SEEDS=200"},
	{name: "sim-last-copy", kind: "nodes", command: "make sim-last-copy SEEDS=100"},
	{name: "sim-mirrors", kind: "nodes", command: "make sim-mirrors SEEDS=100"},
	{name: "sim-mutants", kind: "mutants", command: "make sim-mutants", once: true},
	{name: "mutants", kind: "mutants", command: "make mutants", once: true},
}

var ecosystemJobs = []job{ecosystemJob("Flink"), ecosystemJob("Spark"), ecosystemJob("Debezium"), ecosystemJob("Spring")}

// healthyJob watches a cluster for longer than any alert about lag needs to fire.
var healthyJob = job{
	name: "healthy-cluster", kind: "interop", once: true,
	command: "go test ./test/features/monitoring -count=1 -timeout 40m -run TestAHealthyCluster -healthy-for 20m",
}

// backupJob destroys a cluster, and restores it from its backup. It needs both Java and SeaweedFS.
var backupJob = job{
	name: "backup-drill", kind: "interop",
	command: "GREGOR_INTEROP=1 GREGOR_S3=1 go test ./test/interop -vet=off -count=1 -v -timeout 15m -run TestBackupDrill",
}

// ecosystemJob returns the job that tests one program in test/interop/ecosystem.
func ecosystemJob(program string) job {
	command := "go test ./test/interop/ecosystem -count=1 -v -timeout 30m -run Test" + program
	return job{name: "ecosystem-" + strings.ToLower(program), kind: "interop", command: command, once: true}
}

// onlyInSuites lists the packages whose tests run only through their Makefile targets, because they
// need special environment variables or flags.
var onlyInSuites = []string{
	"test/interop/ecosystem",
	"test/failures/faults", "test/interop", "test/release/upgrade", "test/release/packages", "test/features/console",
	"test/release/image", "test/release/chart",
}

var (
	// differsInSoak matches test code that behaves differently in a soak run. Such code gets a
	// seed, a size or a limit from test/kit, or uses the property testing library rapid.
	differsInSoak = regexp.MustCompile(`\b(kit\.(Soak|SoakOnly|Size|Seed|Seeds|AtMost)|rapid\.Check)[(\[]`)
	fuzzTarget    = regexp.MustCompile(`(?m)^func Fuzz`)
)

// findJobs returns the suites, and a job for each package that has tests for the soak or fuzz
// targets. It reads the sources, so that nobody can forget to list a package.
func findJobs(root string) ([]job, error) {
	found := map[string]job{}
	err := fs.WalkDir(os.DirFS(root), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && hasNoTests(path) {
			return fs.SkipDir
		}
		if !strings.HasSuffix(path, "_test.go") {
			return nil
		}
		source, err := os.ReadFile(filepath.Join(root, path))
		if err != nil {
			return err
		}
		for _, j := range jobsOf(filepath.ToSlash(filepath.Dir(path)), source) {
			found[j.name] = j
		}
		return nil
	})
	jobs := slices.Concat(suites, ecosystemJobs, []job{healthyJob, backupJob})
	for _, name := range slices.Sorted(maps.Keys(found)) {
		jobs = append(jobs, found[name])
	}
	return jobs, err
}

// hasNoTests reports whether a directory is hidden, or contains the output of builds or brokers.
func hasNoTests(dir string) bool {
	return slices.Contains([]string{"build", "data", "logs"}, dir) || dir != "." && strings.HasPrefix(dir, ".")
}

// jobsOf returns the jobs that the source of one test file gives rise to.
func jobsOf(pkg string, source []byte) (jobs []job) {
	if differsInSoak.Match(source) && !slices.Contains(onlyInSuites, pkg) {
		jobs = append(jobs, job{
			name: "test " + pkg, kind: "tests", command: "go test ./" + pkg + " -count=1 -timeout 20m", narrow: narrowGo,
		})
	}
	if fuzzTarget.Match(source) {
		jobs = append(jobs, job{name: "fuzz " + pkg, kind: "fuzz", command: "test/fuzz 2s ./" + pkg})
	}
	return jobs
}
