package nodes

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

var exact = flag.Bool("nodes.exact", false,
	"run the worlds on a runtime that makes the same choices each time; the first build takes minutes")

// runtimeChange replaces a text in a file of Go's standard library.
type runtimeChange struct {
	file     string // below GOROOT/src
	old, new string // a text, and the replacement for all of its occurrences
}

// hashOfOneWord does the work of hashKey for keys of 32 and 64 bits, which the runtime hashes
// without the Hasher of their type.
const hashOfOneWord = "if holdsAddress(typ.Key) { hash = m.seed } else if memHashAESImplemented &&"

// runtimeChanges are patches that make Go's runtime deterministic, so that two runs of a seed are
// identical. The program under test is not changed. The patched runtime only chooses orders of
// execution that the standard runtime could choose too.
var runtimeChanges = []runtimeChange{
	// This patch makes three random choices deterministic:
	//   - which ready case a select statement takes
	//   - the order of timers that fire at the same instant
	//   - the numbers from math/rand/v2
	//
	// All of them draw from one sequence, which restarts with each synctest bubble. The simulated
	// time is mixed in, so that the sequence differs between seeds.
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

	// This patch derives the iteration order of maps from the simulated time alone. It must not
	// draw from the simulation's random sequence: some maps are created only once per process, so
	// the first simulation in a process would draw more numbers than later ones.
	{"runtime/rand.go", "func rand() uint64 {", `func rand() uint64 {
	if bubble := getg().bubble; bubble != nil {
		return scramble(uint64(bubble.now))
	}`},
	{"internal/runtime/maps/runtime_alg.go", "bootstrapRand()", "uint64(i+1) * 0x9e3779b97f4a7c15"},

	// These patches make the iteration order deterministic for maps whose keys contain pointers.
	// Such maps cannot be avoided: a context keeps its children in one.
	//
	// Addresses differ between runs, so all such keys get the same hash. The order then depends
	// only on the sequence of insertions and deletions. A hash table cannot be split if all its
	// hashes are equal, so the maximum table size is raised too.
	{"internal/runtime/maps/map.go", "typ.Hasher(", "hashKey(typ, "},
	{"internal/runtime/maps/runtime.go", "typ.Hasher(", "hashKey(typ, "},
	{"internal/runtime/maps/runtime_fast32.go", "if memHashAESImplemented &&", hashOfOneWord},
	{"internal/runtime/maps/runtime_fast64.go", "if memHashAESImplemented &&", hashOfOneWord},
	{"internal/runtime/maps/table.go", "typ.Hasher(", "hashKey(typ, "},
	{"internal/runtime/maps/table.go", "const maxTableCapacity = 1024", `const maxTableCapacity = 8192

func hashKey(typ *abi.MapType, key unsafe.Pointer, seed uintptr) uintptr {
	if holdsAddress(typ.Key) {
		return seed
	}
	return typ.Hasher(key, seed)
}

func holdsAddress(t *abi.Type) bool {
	if !t.Pointers() || t.Kind() == abi.String {
		return false
	}
	if t.Kind() == abi.Array {
		return holdsAddress(t.Elem())
	}
	if t.Kind() != abi.Struct {
		return true
	}
	for _, field := range t.StructType().Fields {
		if holdsAddress(field.Typ) {
			return true
		}
	}
	return false
}`},
	{"internal/runtime/maps/table.go", "func (t *table) split(typ *abi.MapType, m *Map) {", `func (t *table) split(typ *abi.MapType, m *Map) {
	if holdsAddress(typ.Key) {
		fatal("a map has more addresses as keys than the runtime of -nodes.exact allows")
	}`},

	// A select statement visits its channels, and starts their timers, in address order. Addresses
	// differ between runs, so this patch uses the channels' creation order instead.
	{"runtime/chan.go", "type hchan struct {", `var channelCount atomic.Uintptr

type hchan struct {`},
	{"runtime/chan.go", "bubble   *synctestBubble", "bubble *synctestBubble; number uintptr"},
	{"runtime/chan.go", "c.dataqsiz = uint(size)", "c.dataqsiz, c.number = uint(size), channelCount.Add(1)"},
	{"runtime/select.go", "return uintptr(unsafe.Pointer(c))", "return c.number"},

	// A sync.Mutex enters starvation mode when a goroutine has waited for a millisecond. This patch
	// measures that wait in simulated time.
	{"runtime/sema.go", "func internal_sync_nanotime() int64 {", `func internal_sync_nanotime() int64 {
	if bubble := getg().bubble; bubble != nil {
		return bubble.now
	}`},

	// A goroutine outside the simulation, such as the finalizer goroutine, must not displace the
	// goroutine that is scheduled to run next.
	{"runtime/proc.go", "if !haveSysmon && next {", "if gp.bubble == nil {"},

	// These patches make scheduling independent of the machine's speed. A goroutine runs until it
	// blocks, and one that yields resumes only when all others have blocked. Preemption happens
	// only after many seconds, so that the test can still report a busy loop.
	{"runtime/proc.go", "func retake(now int64) uint32 {", `var lastRetake int64

func retake(now int64) uint32 {
	if now-lastRetake < 10e9 {
		return 0
	}
	lastRetake = now`},
	{"runtime/proc.go", "if pp.schedtick%61 == 0 && !sched.runq.empty() {", "if false {"},
}

// changedRuntime applies runtimeChanges to the Go standard library's sources in memory. It returns
// the patched files, keyed by path.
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
		if !strings.Contains(sources[path], c.old) {
			t.Fatalf("runtimeChanges do not fit this version of Go: %s lacks this text: %s", path, c.old)
		}
		sources[path] = strings.ReplaceAll(sources[path], c.old, c.new)
	}
	return sources
}

var runtimeIsExact = flag.Bool("nodes.runtime-is-exact", false, "set by -nodes.exact for the program that it has built")

// TestSameSeedSameHistory runs each seed twice. With the deterministic runtime of -nodes.exact,
// both runs must log exactly the same lines. With the standard runtime, they must at least build
// the same cluster and begin with the same simulated operator mistake.
func TestSameSeedSameHistory(t *testing.T) {
	if ranRebuilt(t) {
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
