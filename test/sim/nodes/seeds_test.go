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

// TestSeedsThatFailed replays seeds that have exposed rare bugs. Each comment describes the
// original failure. If the simulation's random choices change, a seed may no longer produce the
// same scenario.
func TestSeedsThatFailed(t *testing.T) {
	if ranRebuilt(t) {
		return
	}
	withoutMoves := Options{
		Mistakes: slices.DeleteFunc(namesOf(operatorMistakes), func(name string) bool { return slices.Contains(movingMistakes, name) }),
	}
	// A voter with a new disk could not be added to a quorum that was upgraded to kraft.version 1.
	checkSeed(t, 37, Options{Mistakes: []string{"replaced-disk"}, Layouts: []string{"combined", "controllers-and-brokers"}})
	// False alarm: the operator assigned a new topic to a broker that was being decommissioned,
	// which the controller correctly refused.
	checkSeed(t, 503823833390, Options{})
	// False alarm: a check started while the brokers still disagreed on which disks were full.
	checkSeed(t, 1514, Options{})
	// False alarm: the checks assumed a full ISR for the topic of the transactional application,
	// without verifying it. They then expected a failover to a replica that was not in the ISR.
	checkSeed(t, 177654495656, Options{})
	// A transaction's offset reached the group coordinator just after its topic had entered the
	// trash. The restore then replaced it with the group's previous offset.
	checkSeed(t, 22103691952, Options{})
	// A coordinator's partition had only two replicas, and the leader's disk was completely full.
	// The controller did not move the leadership, so groups and transactions stalled.
	checkSeed(t, 7763, Options{})
	// False alarm: the checks treated a controller as a broker, because it had temporarily had the
	// broker role.
	checkSeed(t, 13666, Options{})
	checkSeed(t, 13781, Options{})
	// Reformatted controllers gave a restarted broker the same broker epoch that its previous
	// process had. The broker then stayed fenced forever.
	checkSeed(t, 180254814144, Options{})
	// A broker was cut off from the network while it ran automatic balancing, and another broker
	// ended that run. The first broker later resumed the run from its stale in-memory state.
	checkSeed(t, 774558205799, Options{})
	// A broker was cut off while its replicas were replaced. On its return it counted that outage
	// twice, and so waited twice as long for new replicas.
	checkSeed(t, 831107596734, Options{})
	// After gregor recover, voters rejected each other. Each still required a metadata batch that
	// it had seen before the recovery.
	checkSeed(t, 16, Options{Mistakes: []string{"few-descriptors", "lost-voters"}})
	// The only controller stopped less than a second after a topic was created. It was restarted
	// with an older metadata log, and did not notice that the topic was missing.
	checkSeed(t, 9072, withoutMoves)
	// A voter changed its address just before gregor recover ran. It was not added back to the
	// quorum afterwards.
	checkSeed(t, 10029, withoutMoves)
	// gregor recover was killed after it had created a directory. The next run did not sync that
	// directory, so it was lost in a power failure.
	checkSeed(t, 13326, withoutMoves)
	// A voter ran as a plain broker for a while, and then became a voter again. It kept its
	// outdated epoch, so it did not recognize the leader of an idle quorum.
	checkSeed(t, 16539, withoutMoves)
	// A returning follower of a tiered partition never caught up. Its offset queries to the leader
	// were queued behind long-poll fetches, and the leader's local log start offset kept advancing
	// meanwhile.
	checkSeed(t, 371987660750, Options{Tiered: true})
	// False alarm: a power failure destroyed a producer's last record, and a check then continued
	// to write with that producer.
	checkSeed(t, 19582105115, Options{Tiered: true})
	// A large deletion in the remote store never finished. Each retry started from the first
	// object, and the store always failed again before the last.
	checkSeed(t, 753812256555, Options{Tiered: true})
	// False alarm: the simulation sent an invalid JoinGroup for a share group that had no members
	// yet. That created an empty classic group, which blocked the group id.
	checkSeed(t, 769888689996, Options{Groups: true})
	// After a long network partition had healed, a broker still avoided the active controller for
	// six seconds.
	checkSeed(t, 395247226042, Options{})
	// False alarm: after gregor recover, the simulation expected a protected topic to still use the
	// brokers' default retention. The recovery deliberately sets retention.ms=-1.
	checkSeed(t, 1050139869885, Options{LastCopy: true})
	// gregor recover set a topic's retention.ms, and advised deleting that override later. By then
	// a replica had moved to a broker with a shorter default retention, so the advice lost records.
	checkSeed(t, 670325462289, Options{LastCopy: true})
	// False alarm: a broker was down so long that automatic balancing moved its replicas away, and
	// later moved replicas back. A check mistook those moves for the reaction to a full disk.
	checkSeed(t, 637904742017, Options{})
	// A broker kept a stray log beyond the topic's retention. The topic used the brokers' default
	// retention settings. This broker had no replica of it, and did not know the other brokers'
	// defaults.
	checkSeed(t, 900149, Options{Mistakes: []string{"automatic-balancing"}})
	// False alarm: the operator accepted the loss of some records with gregor recover. The checks
	// still expected them, because their files remained in the directory that also held the
	// metadata log.
	checkSeed(t, 516569990981, Options{})
	// A log lost its topic id in a power failure. The topic was then deleted and recreated, and the
	// new topic inherited the old records.
	checkSeed(t, 629734949097, Options{Groups: true})
	// The node with the active controller stopped responding. The new controller fenced that node's
	// broker a quarter of a session timeout too late.
	checkSeed(t, 873500340845, Options{})
	// A new replica never started fetching while the remote store throttled requests. Whenever its
	// check of one remote segment failed, it checked all segments again.
	checkSeed(t, 544793205298, Options{Tiered: true})
	// One broker registered the cluster as the owner of the remote store, and was then killed. The
	// other brokers wrongly concluded that they were clones of the cluster. A real clone, started
	// from a disk snapshot, could then take over the store.
	checkSeed(t, 1038025930295, Options{LastCopy: true})
	// A leader uploaded a replacement for a lost remote segment, and died before it marked the
	// upload as finished. The replacement was the only copy of its records, but was never served.
	checkSeed(t, 1038025930302, Options{LastCopy: true})
	// A broker waited so long for an unresponsive controller that the new active controller fenced
	// it.
	checkSeed(t, 684490286261, Options{})
	// The only replica of a partition restarted after a kill. It waited for a hung remote store,
	// although all its remote segments had been deleted.
	checkSeed(t, 348252733757, Options{Tiered: true})
	// After a power failure, no directory contained a partition. gregor recover then chose the
	// empty metadata log of reformatted voters over the log that had the topics.
	checkSeed(t, 912152511416, Options{})
	// After a kill, the high watermark stayed at 0. The leader waited for a follower whose disk was
	// full, and the follower could free no space until the high watermark advanced.
	checkSeed(t, 844893092622, Options{LastCopy: true})
	// A new replica waited forever for the state stored with a lost remote segment. It could have
	// fetched the records from the leader's disk instead.
	checkSeed(t, 551200450474, Options{LastCopy: true})
	// False alarm: the operator restored a topic from the trash while an earlier, timed-out request
	// to delete it was still in flight.
	checkSeed(t, 756898744910, Options{LastCopy: true})
	// False alarm: the operator erased the last log that had reached certain offsets, so those
	// offsets were reused. The checks still expected the old, expired records there.
	checkSeed(t, 756898745181, Options{LastCopy: true})
	checkSeed(t, 7731200078, Options{LastCopy: true})
	// gregor recover understated how many records an unclean election would lose. The chosen
	// replica had missed an earlier unclean election, so its log had diverged.
	checkSeed(t, 491270902494, Options{LastCopy: true})
	// False alarm: a topic was deleted before the cluster had registered as the owner of the remote
	// store. Brokers deliberately keep the objects of such a topic, but the simulation waited for
	// their removal.
	checkSeed(t, 536859692227, Options{LastCopy: true})
	// False alarm: gregor recover turned a stray log into a fourth replica. gregor decommission
	// then asked for a lower replication factor, but the simulated operator ignored that advice.
	checkSeed(t, 336314399076, Options{LastCopy: true})
	// A partition's only replica was being reassigned, and the new broker lost the newest record in
	// a power failure. The reassignment completed anyway, and deleted the last copy of that record.
	checkSeed(t, 63232498459, Options{LastCopy: true})
	// False alarm: the checks still expected a record whose loss the operator had accepted by
	// setting remote.log.recovery.timeout.ms=0.
	checkSeed(t, 1723982946, Options{LastCopy: true})
	// False alarm: a topic with its own retention.ms moved to a broker with a short default
	// retention. The operator then removed the topic's setting, so its records correctly expired.
	checkSeed(t, 702341978996, Options{LastCopy: true})
	// A remote segment wrongly appeared damaged, so the leader uploaded a replacement and deleted
	// the original. Meanwhile it also deleted the replacement as an unfinished upload.
	checkSeed(t, 480483920690, Options{Tiered: true})
	// gregor decommission let the last complete replica of a topic in the trash go. It relied on
	// another replica, which had lost its last records in a power failure just before the deletion.
	checkSeed(t, 147188543082, Options{LastCopy: true})
	// False alarm: a directory was copied after a power failure, and the copy started with the boot
	// id from before that failure. So its torn writes looked like damage.
	checkSeed(t, 15359937254, Options{LastCopy: true})
	checkSeed(t, 208874137389, Options{LastCopy: true})
	// False alarm: a topic had lost its min.insync.replicas with the metadata. The checks expected
	// a failover, although only the missing replica had the last acknowledged record.
	checkSeed(t, 206621038601, Options{})
	// A controller of another cluster refused one heartbeat. The broker paused its heartbeats, and
	// was fenced.
	checkSeed(t, 872344789610, Options{})
	// A SyncGroup in a stable group did not renew the session, which ended just afterwards.
	checkSeed(t, 444535574595, Options{Groups: true})
	// A read of gregor/owner.json hung just before the store came back, and held up all uploads.
	checkSeed(t, 222416721839, Options{Tiered: true})
	// A power failure left a second copy of a log with no topic id and half a batch. The copy was
	// set aside, and no cleanup ever removed it.
	checkSeed(t, 93860207377, Options{})
	// False alarm: unlike gregor recover, the simulated operator dialled a dead broker forever.
	checkSeed(t, 363916394844, Options{LastCopy: true})
	// False alarm: the operator ran a tool before each broker had heard of an unfencing.
	checkSeed(t, 654458895072, Options{})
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
