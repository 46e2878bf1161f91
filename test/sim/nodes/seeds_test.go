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

// hangLimit is the real time after which a world counts as hung. A bubble's clock stands still
// while a goroutine is busy, so nothing inside the world can notice that.
const hangLimit = 2 * time.Minute

func isSet(name string) (set bool) {
	flag.Visit(func(f *flag.Flag) { set = set || f.Name == name })
	return set
}

func optionsFromFlags(t *testing.T) Options {
	o := Options{
		Mistakes: names(t, *onlyMistakes, slices.Concat(MistakeNames(), TroubleNames(), StoryNames())),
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

// simulate runs one world on one processor, and collects garbage only before it. So goroutines run
// in an order that depends only on the runtime's own random choices and on its preemption. See
// runtimeChanges for those.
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
	kit.Bubble(t, func(*testing.T) { result = Run(seed, o) })
	return result
}

// TestSeeds simulates worlds. A seed that fails prints its history, and the command that replays
// it.
func TestSeeds(t *testing.T) { checkSeeds(t, kit.Size(70, 600), optionsFromFlags(t)) }

// TestGroups simulates worlds in which groups of all types meet changes of the cluster.
func TestGroups(t *testing.T) {
	o := optionsFromFlags(t)
	o.Groups = true
	checkSeeds(t, kit.Size(16, 200), o)
}

// TestTiered simulates worlds with tiered storage, whose store and brokers fail.
func TestTiered(t *testing.T) {
	o := optionsFromFlags(t)
	o.Tiered = true
	checkSeeds(t, kit.Size(8, 200), o)
}

// TestLastCopy simulates worlds in which tiering, moves, recoveries, copies of the cluster, full
// disks and the trash overlap.
func TestLastCopy(t *testing.T) {
	o := optionsFromFlags(t)
	o.LastCopy = true
	checkSeeds(t, kit.Size(4, 50), o)
}

// checkSeeds simulates so many worlds, unless the flags ask for others.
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

// TestSeedsThatFailed replays worlds that have found a fault which few seeds find. A change of the
// operator's choices gives a seed another world.
func TestSeedsThatFailed(t *testing.T) {
	if ranRebuilt(t) {
		return
	}
	withoutMoves := Options{
		Mistakes: slices.DeleteFunc(namesOf(operatorMistakes), func(name string) bool { return slices.Contains(movingMistakes, name) }),
	}
	// A voter with a new disk could not be added to a quorum that was upgraded to kraft.version 1.
	checkSeed(t, 37, Options{Mistakes: []string{"replaced-disk"}, Layouts: []string{"combined", "controllers-and-brokers"}})
	// The operator placed a new topic on the broker that was being decommissioned.
	checkSeed(t, 503823833390, Options{})
	// The check began while the brokers still disagreed on which disks were full.
	checkSeed(t, 1514, Options{})
	// A coordinator with one other replica stayed on a disk that had no space at all.
	checkSeed(t, 7763, Options{})
	// The checks took a controller for a broker, because it had been one for a while.
	checkSeed(t, 13666, Options{})
	checkSeed(t, 13781, Options{})
	// A broker stayed fenced, because formatted voters had given it the epoch of its previous
	// process.
	checkSeed(t, 180254814144, Options{})
	// A broker that had been cut off took up a filling that its successor had ended.
	checkSeed(t, 774558205799, Options{})
	// Voters refused each other for what they had seen before a recovery.
	checkSeed(t, 16, Options{Mistakes: []string{"few-descriptors", "lost-voters"}})
	// The only controller took a metadata log from before a topic that was created less than a
	// second before its end.
	checkSeed(t, 9072, withoutMoves)
	// A former voter that had moved just before a recovery was not taken back.
	checkSeed(t, 10029, withoutMoves)
	// A power failure took a recovered directory, which a killed run of gregor recover had created.
	checkSeed(t, 13326, withoutMoves)
	// A voter that had been a broker for a while did not recognize the leader of an idle quorum.
	checkSeed(t, 16539, withoutMoves)
	// A returning follower never reached the local part of a tiered log, because its questions
	// waited behind long polls.
	checkSeed(t, 371987660750, Options{Tiered: true})
	// A check wrote with a producer whose last record a power failure had taken.
	checkSeed(t, 19582105115, Options{Tiered: true})
	// Each retry of a large deletion began anew, and the store failed again before its end.
	checkSeed(t, 753812256555, Options{Tiered: true})
	// The operator's malformed JoinGroup took the name of a share group before its first member
	// came.
	checkSeed(t, 769888689996, Options{Groups: true})
	// After a long cut a broker avoided the active controller for six seconds.
	checkSeed(t, 395247226042, Options{})
	// The operator expected a protected topic to inherit its retention after a recovery.
	checkSeed(t, 1050139869885, Options{LastCopy: true})
	// The plan said to delete that retention, although a replica had moved to a broker that keeps
	// less.
	checkSeed(t, 670325462289, Options{LastCopy: true})
	// A check took the filling of a broker that had been replaced during a long fault for the
	// relief of a full disk.
	checkSeed(t, 637904742017, Options{})
	// A stray log outlasted its retention, because its broker had no replica of a topic that
	// inherited its policy.
	checkSeed(t, 900149, Options{Mistakes: []string{"automatic-balancing"}})
	// The ledger still owed records that the operator had given up, because their logs had stayed
	// beside the metadata.
	checkSeed(t, 516569990981, Options{})
	// A new topic got the records of a deleted one of its name, whose id a power failure had taken.
	checkSeed(t, 629734949097, Options{Groups: true})
	// A new controller fenced its silent predecessor a quarter of a session late.
	checkSeed(t, 873500340845, Options{})
	// A new replica never began while the store throttled, because one failed look made it look at
	// all copies again.
	checkSeed(t, 544793205298, Options{Tiered: true})
	// The first writer of a new claim was killed. The other brokers took themselves for copies, and
	// left the store to a snapshot.
	checkSeed(t, 1038025930295, Options{LastCopy: true})
	// The only copy of a record in the store was not served, because its leader had died before it
	// was recorded as finished.
	checkSeed(t, 1038025930302, Options{LastCopy: true})
	// A broker waited for a silent controller until the next one had fenced it.
	checkSeed(t, 684490286261, Options{})
	// After a kill, a sole replica whose copies were all deleted waited for a store that hung.
	checkSeed(t, 348252733757, Options{Tiered: true})
	// A recovery preferred the empty log of formatted voters, because a power failure had left no
	// partition.
	checkSeed(t, 912152511416, Options{})
	// After a kill the high watermark stayed at 0, so the full follower that could have raised it
	// never got space.
	checkSeed(t, 844893092622, Options{LastCopy: true})
	// A new replica insisted on continuing after a lost copy, whose records the leader still had.
	checkSeed(t, 551200450474, Options{LastCopy: true})
	// The operator restored a topic while an earlier attempt to delete it was on its way.
	checkSeed(t, 756898744910, Options{LastCopy: true})
	// The ledger expected expired records at their offsets after the operator had erased the last
	// log that reached so far.
	checkSeed(t, 756898745181, Options{LastCopy: true})
	checkSeed(t, 7731200078, Options{LastCopy: true})
	// The plan of an unclean election named too few lost records, because its winner had missed an
	// earlier one.
	checkSeed(t, 491270902494, Options{LastCopy: true})
	// The operator waited for the brokers to remove the objects of a topic that was deleted before
	// the claim.
	checkSeed(t, 536859692227, Options{LastCopy: true})
	// A recovery made a fourth replica of a stray log, and the operator did not follow the advice
	// of gregor decommission.
	checkSeed(t, 336314399076, Options{LastCopy: true})
	// The move of a sole replica ended after a power failure had taken the newest record from its
	// new broker.
	checkSeed(t, 63232498459, Options{LastCopy: true})
	// The ledger still owed a record that the operator had given up with
	// remote.log.recovery.timeout.ms=0.
	checkSeed(t, 1723982946, Options{LastCopy: true})
	// The operator removed the retention.ms of a topic, under which it had moved to a broker with a
	// short default.
	checkSeed(t, 702341978996, Options{LastCopy: true})
	// A renewal deleted a copy that only looked damaged, while the same leader deleted the new one
	// as unfinished.
	checkSeed(t, 480483920690, Options{Tiered: true})
}

func checkSeed(t *testing.T, seed uint64, o Options) {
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
		return
	}
	if !*brief && !*trace {
		t.Logf("the history:\n%v", r.History)
	}
	t.Errorf("seed %d: %v (%s)\nagain: %s", seed, r.Err, world, replayCommand(seed, o))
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
