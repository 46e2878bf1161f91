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
	old, new string // old is replaced wherever it is
}

// runtimeChanges take out of Go's runtime what makes two runs of a seed differ. The program under
// test stays as it is, and each order that the changed runtime chooses is one that the real one
// could choose too.
var runtimeChanges = []runtimeChange{
	// Among the ready cases of a select, among timers of the same instant, and in math/rand/v2, the
	// choice comes from one sequence that begins anew with each bubble. The simulated time is mixed
	// in, so that it differs between worlds.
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

	// The order of a map depends only on the simulated time. It takes nothing from the sequence,
	// because some maps are made once in a process, and so only in its first world.
	{"runtime/rand.go", "func rand() uint64 {", `func rand() uint64 {
	if bubble := getg().bubble; bubble != nil {
		return scramble(uint64(bubble.now))
	}`},
	{"runtime/alg.go", "hashkey[i] = uintptr(bootstrapRand())", "hashkey[i] = uintptr(scramble(uint64(i + 1)))"},
	{"runtime/alg.go", "key[i] = bootstrapRand()", "key[i] = scramble(uint64(i + 1))"},

	// Addresses differ between runs, so all keys that hold one get the same hash. The order of such
	// a map then depends only on what was added and removed. The program could not avoid these
	// maps: a context keeps its children in one. Equal hashes cannot be split over two tables, so a
	// table may grow larger.
	{"internal/runtime/maps/map.go", "typ.Hasher(", "hashKey(typ, "},
	{"internal/runtime/maps/runtime.go", "typ.Hasher(", "hashKey(typ, "},
	{"internal/runtime/maps/runtime_fast32.go", "typ.Hasher(", "hashKey(typ, "},
	{"internal/runtime/maps/runtime_fast64.go", "typ.Hasher(", "hashKey(typ, "},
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

	// A select goes through its channels in the order of their addresses, and so starts their
	// timers. Their age takes that place.
	{"runtime/chan.go", "type hchan struct {", `var channelCount atomic.Uintptr

type hchan struct {`},
	{"runtime/chan.go", "bubble   *synctestBubble", "bubble *synctestBubble; number uintptr"},
	{"runtime/chan.go", "c.dataqsiz = uint(size)", "c.dataqsiz, c.number = uint(size), channelCount.Add(1)"},
	{"runtime/select.go", "return uintptr(unsafe.Pointer(c))", "return c.number"},

	// A mutex changes its order when a goroutine has waited for a millisecond. That must be
	// simulated time.
	{"runtime/sema.go", "func internal_sync_nanotime() int64 {", `func internal_sync_nanotime() int64 {
	if bubble := getg().bubble; bubble != nil {
		return bubble.now
	}`},

	// A goroutine outside the world, such as the one that runs finalizers, does not push aside the
	// one that would run next.
	{"runtime/proc.go", "if !haveSysmon && next {", "if gp.bubble == nil {"},

	// A goroutine runs until it blocks, however slow the machine is. Only after many seconds is it
	// preempted, so that the watchdog can report a busy loop. A goroutine that has yielded runs
	// when all others have blocked.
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
		if !strings.Contains(sources[path], c.old) {
			t.Fatalf("runtimeChanges do not fit this version of Go: %s lacks this text: %s", path, c.old)
		}
		sources[path] = strings.ReplaceAll(sources[path], c.old, c.new)
	}
	return sources
}

var runtimeIsExact = flag.Bool("nodes.runtime-is-exact", false, "set by -nodes.exact for the program that it has built")

// TestSameSeedSameHistory simulates worlds twice. On the changed runtime, each line of the history
// must be the same. On the usual one, the operator must at least build the same cluster and make
// the same first mistake.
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
