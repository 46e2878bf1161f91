package nodes

import (
	"flag"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"gregor/test/kit"
)

var (
	firstSeed    = flag.Uint64("nodes.seed", kit.Seed(), "the first seed; without -nodes.seeds the only one")
	seedCount    = flag.Int("nodes.seeds", 0, "how many worlds to simulate; each test has its own default")
	onlyMistakes = flag.String("nodes.mistakes", "", "only these mistakes, separated by commas")
	onlyLayouts  = flag.String("nodes.layouts", "", "only these layouts, separated by commas")
	trace        = flag.Bool("nodes.trace", false, "print the history while it happens")
	debugLog     = flag.Bool("nodes.debug", false, "let the nodes log at the level DEBUG")
	brief        = flag.Bool("nodes.brief", false, "print no histories of failing seeds")
	tries        = flag.Int("nodes.tries", 1, "simulate each world up to so many times, until it fails")
)

// hangLimit is the real time after which a simulation counts as hung. The synctest clock stands
// still during a busy loop, so a timeout inside the simulation would never fire.
const hangLimit = 2 * time.Minute

func isSet(name string) (set bool) {
	flag.Visit(func(f *flag.Flag) { set = set || f.Name == name })
	return set
}

func optionsFromFlags(t *testing.T) Options {
	o := Options{
		Mistakes: names(t, *onlyMistakes, slices.Concat(MistakeNames(), TroubleNames(), StoryNames(), MirrorEventNames())),
		Layouts:  names(t, *onlyLayouts, LayoutNames()),
	}
	if *trace {
		o.Trace = os.Stdout
	}
	if *debugLog {
		o.LogLevel = slog.LevelDebug
	}
	return o
}

func names(t *testing.T, list string, known []string) []string {
	chosen := strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
	for _, name := range chosen {
		if !slices.Contains(known, name) {
			t.Fatalf("%q is none of %s", name, strings.Join(known, ","))
		}
	}
	return chosen
}

// simulate runs one simulation with GOMAXPROCS=1 and without garbage collection, to make it more
// repeatable. The order of goroutines then depends only on the runtime's random choices and on
// preemption. With -nodes.exact, the patches in runtimeChanges make those deterministic too.
func simulate(t *testing.T, seed uint64, o Options) (result Result) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1 << 30))
	runtime.GC()
	watchdog := time.AfterFunc(hangLimit, func() {
		_ = pprof.Lookup("goroutine").WriteTo(os.Stdout, 2)
		panic(fmt.Sprintf("seed %d hangs: a goroutine is in a busy loop", seed))
	})
	defer watchdog.Stop()
	cryptotest.SetGlobalRandom(t, seed)
	synctest.Test(t, func(*testing.T) { result = Run(seed, o) })
	return result
}

// TestSeeds runs one cluster simulation per seed. For a failing seed, it prints the events of the
// run and a command that replays it.
func TestSeeds(t *testing.T) { checkSeeds(t, kit.Size(70, 600), optionsFromFlags(t)) }

// TestGroups simulates groups of all types while topics change, partitions are reassigned and
// servers fail.
func TestGroups(t *testing.T) {
	o := optionsFromFlags(t)
	o.Groups = true
	checkSeeds(t, kit.Size(16, 200), o)
}

// TestTiered simulates clusters with tiered storage, in which the remote store and the brokers
// fail.
func TestTiered(t *testing.T) {
	o := optionsFromFlags(t)
	o.Tiered = true
	checkSeeds(t, kit.Size(8, 200), o)
}

// TestLastCopy simulates many concurrent ways to lose the last copy of a record: tiered storage,
// reassignments, gregor recover, cloned clusters, full disks and topic deletion.
func TestLastCopy(t *testing.T) {
	o := optionsFromFlags(t)
	o.LastCopy = true
	checkSeeds(t, kit.Size(4, 50), o)
}

// checkSeeds runs the given number of simulations, with consecutive seeds. The flags -nodes.seeds
// and -nodes.seed override that number.
func checkSeeds(t *testing.T, count int, o Options) {
	if isSet("nodes.seeds") {
		count = *seedCount
	} else if isSet("nodes.seed") {
		count = 1
	}
	if ranRebuilt(t) {
		return
	}
	if *processes > 1 && count > 1 {
		shareSeeds(t, *firstSeed, count)
		return
	}
	for i := range uint64(count) {
		t.Run(fmt.Sprint(*firstSeed+i), func(t *testing.T) { checkSeed(t, *firstSeed+i, o) })
	}
}

func checkSeed(t *testing.T, seed uint64, o Options) Result {
	r := simulate(t, seed, o)
	for try := 1; try < *tries && r.Err == nil; try++ {
		r = simulate(t, seed, o)
	}
	world := fmt.Sprintf("%s: %s; %v", r.Layout, strings.Join(r.Mistakes, ", "), r.Took.Round(time.Second))
	if o.Groups {
		world = fmt.Sprintf("%s; %v", r.Layout, r.Took.Round(time.Second))
	}
	if r.Err == nil {
		t.Log(world)
		return r
	}
	if !*brief && !*trace {
		t.Logf("the history:\n%v", r.History)
	}
	t.Errorf("seed %d: %v (%s)\nagain: %s", seed, r.Err, world, replayCommand(seed, o))
	return r
}

func replayCommand(seed uint64, o Options) string {
	test := "TestSeeds"
	if o.Groups {
		test = "TestGroups"
	}
	if o.Tiered {
		test = "TestTiered"
	}
	if o.LastCopy {
		test = "TestLastCopy"
	}
	if o.Mirror {
		test = "TestMirrors"
	}
	if o.Interruption != nil {
		return "go test ./test/sim/nodes -run TestInterruptedMirrorCommands -nodes.tries=100"
	}
	command := fmt.Sprintf("go test ./test/sim/nodes -run '%s$' -nodes.seed=%d", test, seed)
	if *runtimeIsExact {
		command += " -nodes.exact"
	} else {
		command += " -nodes.tries=100"
	}
	if len(o.Mistakes) > 0 {
		command += " -nodes.mistakes=" + strings.Join(o.Mistakes, ",")
	}
	if len(o.Layouts) > 0 {
		command += " -nodes.layouts=" + strings.Join(o.Layouts, ",")
	}
	return command
}
