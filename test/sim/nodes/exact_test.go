package nodes

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/mutants"
)

var exact = flag.Bool("nodes.exact", false, "run the worlds on a runtime that makes the same choices each time; the first build takes minutes")

// runtimeChange replaces a text in a file of Go's standard library.
type runtimeChange struct {
	file     string // below GOROOT/src
	old, new string // old is there exactly once
}

// runtimeChanges take out of Go's runtime what makes two runs of a seed differ. The program under test stays as it is, and each
// order that the changed runtime chooses is one that the real one could choose too.
var runtimeChanges = []runtimeChange{
	// Among the ready cases of a select, among timers of the same instant, and in math/rand/v2, the choice comes from one
	// sequence that begins anew with each bubble. The simulated time is mixed in, so that it differs between worlds.
	{"runtime/synctest.go", "func synctestRun(f func()) {", `
var bubbleDraws uint64

//go:nosplit
func scramble(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

//go:linkname bubbleRand
func bubbleRand() uint64 {
	if getg().bubble == nil {
		return rand()
	}
	bubbleDraws++
	return scramble(rand() + bubbleDraws)
}

func synctestRun(f func()) {
	bubbleDraws = 0`},
	{"runtime/select.go", "j := cheaprandn(uint32(norder + 1))", "j := bubbleRand() % uint64(norder+1)"},
	{"runtime/time.go", "t.rand = cheaprand()", "t.rand = uint32(bubbleRand())"},
	{"math/rand/v2/rand.go", "//go:linkname runtime_rand runtime.rand", "//go:linkname runtime_rand runtime.bubbleRand"},

	// The order of a map depends only on the simulated time. It takes nothing from the sequence, because some maps are made
	// once in a process, and so only in its first world.
	{"runtime/rand.go", "func rand() uint64 {", `func rand() uint64 {
	if bubble := getg().bubble; bubble != nil {
		return scramble(uint64(bubble.now))
	}`},
	{"runtime/alg.go", "hashkey[i] = uintptr(bootstrapRand())", "hashkey[i] = uintptr(scramble(uint64(i + 1)))"},
	{"runtime/alg.go", "key[i] = bootstrapRand()", "key[i] = scramble(uint64(i + 1))"},

	// A goroutine runs until it blocks, however slow the machine is. Only after many seconds is it preempted, so that the
	// watchdog can report a busy loop. A goroutine that has yielded runs when all others have blocked.
	{"runtime/proc.go", "func retake(now int64) uint32 {", `var lastRetake int64

func retake(now int64) uint32 {
	if now-lastRetake < 10e9 {
		return 0
	}
	lastRetake = now`},
	{"runtime/proc.go", "if pp.schedtick%61 == 0 && !sched.runq.empty() {", "if false {"},
}

// changedRuntime returns the changed sources by their paths.
func changedRuntime(t *testing.T) map[string]string {
	root, err := exec.CommandContext(t.Context(), "go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatalf("go env GOROOT: %v", err)
	}
	sources := map[string]string{}
	for _, c := range runtimeChanges {
		path := filepath.Join(strings.TrimSpace(string(root)), "src", filepath.FromSlash(c.file))
		if sources[path] == "" {
			content, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			sources[path] = string(content)
		}
		if n := strings.Count(sources[path], c.old); n != 1 {
			t.Fatalf("runtimeChanges do not fit this version of Go: %s has this text %d times, want once: %s", path, n, c.old)
		}
		sources[path] = strings.Replace(sources[path], c.old, c.new, 1)
	}
	return sources
}

// buildExact builds this test with the changed runtime, and returns the program. The go command gets the changed files as an
// overlay, so the installation of Go stays as it is.
func buildExact(t *testing.T) string {
	dir := t.TempDir()
	overlay, err := mutants.WriteOverlay(dir, changedRuntime(t))
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(dir, "nodes.test")
	build := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-c", "-o", program, "-overlay", overlay, ".")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("cannot build with the changed runtime: %v\n%s", err, out)
	}
	return program
}

// runExact runs this test once more, with the same flags of the simulation, on the changed runtime.
func runExact(t *testing.T) {
	args := []string{"-test.run=^" + t.Name() + "$", fmt.Sprint("-test.v=", testing.Verbose()), "-nodes.runtime-is-exact"}
	flag.Visit(func(f *flag.Flag) {
		if strings.HasPrefix(f.Name, "nodes.") && f.Name != "nodes.exact" {
			args = append(args, "-"+f.Name+"="+f.Value.String())
		}
	})
	child := exec.CommandContext(t.Context(), buildExact(t), args...)
	child.Stdout = os.Stdout
	child.Stderr = os.Stderr
	if err := child.Run(); err != nil {
		t.Errorf("on the changed runtime: %v", err)
	}
}

var runtimeIsExact = flag.Bool("nodes.runtime-is-exact", false, "set by -nodes.exact for the program that it has built")

// TestSameSeedSameHistory simulates worlds twice. On the changed runtime, each line of the history must be the same. On the usual
// one, the operator must at least build the same cluster and make the same first mistake.
func TestSameSeedSameHistory(t *testing.T) {
	if *exact {
		runExact(t)
		return
	}
	count := uint64(5)
	if *runtimeIsExact {
		count = 200
	}
	for i := range count {
		seed := *firstSeed + i
		a, b := simulate(t, seed, Options{}), simulate(t, seed, Options{})
		first, second := strings.Split(a.History.String(), "\n"), strings.Split(b.History.String(), "\n")
		if !*runtimeIsExact {
			first, second = []string{first[0], a.Mistakes[0]}, []string{second[0], b.Mistakes[0]}
		}
		for n := range min(len(first), len(second)) {
			if first[n] != second[n] {
				t.Errorf("seed %d: line %d differs:\n%s\n%s", seed, n+1, first[n], second[n])
				break
			}
		}
	}
}
