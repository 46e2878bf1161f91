package nodes

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
)

var processes = flag.Int("nodes.processes", 1, "how many processes share the seeds; each uses one processor")

// seedsPerProcess is the maximum number of seeds that one child process simulates.
const seedsPerProcess = 100

var (
	seedBegins = regexp.MustCompile(`(?m)^=== RUN +Test\w+/(\d+)$`)
	seedFails  = regexp.MustCompile(`seed \d+: .*\n\s*again: .*`)
	crashes    = regexp.MustCompile(`(?ms)^(panic|fatal error): .*`)
)

// shareSeeds distributes the simulation's seeds over child processes. It reports failed seeds
// without their event logs. If a seed panics, the remaining seeds still run.
func shareSeeds(t *testing.T, first uint64, count int) {
	end := first + uint64(count)
	perProcess := uint64(min(seedsPerProcess, (count+*processes-1) / *processes))
	starts := make(chan uint64)
	var workers sync.WaitGroup
	for range *processes {
		workers.Go(func() {
			for start := range starts {
				for next, last := start, min(start+perProcess, end); next < last; {
					next = runChild(t, next, last)
				}
			}
		})
	}
	for start := first; start < end; start += perProcess {
		starts <- start
	}
	close(starts)
	workers.Wait()
}

// runChild runs the seeds in [first, end) in a child process. It returns the next seed to run,
// which can be less than end if the child crashed.
func runChild(t *testing.T, first, end uint64) (next uint64) {
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v", "-nodes.brief",
		fmt.Sprint("-nodes.seed=", first), fmt.Sprint("-nodes.seeds=", end-first),
		"-nodes.mistakes="+*onlyMistakes, "-nodes.layouts="+*onlyLayouts,
		fmt.Sprint("-nodes.runtime-is-exact=", *runtimeIsExact))
	out, err := child.CombinedOutput()
	output := string(out)
	failures := seedFails.FindAllString(output, -1)
	for _, failure := range failures {
		t.Error(failure)
	}
	begun := seedBegins.FindAllStringSubmatch(output, -1)
	crash := crashes.FindString(output)
	if crash != "" && len(begun) > 0 {
		seed, _ := strconv.ParseUint(begun[len(begun)-1][1], 10, 64)
		lines := strings.SplitAfter(crash, "\n")
		t.Errorf("seed %d: %s", seed, strings.Join(lines[:min(len(lines), 30)], ""))
		return seed + 1
	}
	if err != nil && len(failures) == 0 {
		t.Errorf("the process for the seeds from %d on failed: %v\n%s", first, err, output)
	}
	return end
}
