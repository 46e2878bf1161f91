package nodes

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/clock"
)

// patience is how long the operator waits for anything that must happen.
const patience = time.Minute

// Options select the kind of simulation, and restrict its random choices.
type Options struct {
	// Groups simulates groups and their members, instead of operator mistakes.
	Groups bool
	// Tiered enables tiered storage, and replaces the operator mistakes with faults that concern
	// it.
	Tiered bool
	// LastCopy replaces the operator mistakes with overlapping scenarios that can each remove
	// records, such as topic deletions, reassignments and lost disks.
	LastCopy bool
	// Mirror simulates two clusters, of which one mirrors the other.
	Mirror bool
	// Interruption, with Mirror, replaces the random steps with a fixed list of all commands, each
	// of which is interrupted in this way.
	Interruption *Interruption

	Mistakes []string   // the names of the mistakes to choose from; empty: all
	Layouts  []string   // the names of the layouts to choose from; empty: all
	Trace    io.Writer  // gets the history while it happens; may be nil
	LogLevel slog.Level // the log level of the nodes
}

// Result is the outcome of one run of the simulation.
type Result struct {
	Err      error // the first check that failed
	Layout   string
	Mistakes []string // the mistakes that were started
	Took     time.Duration
	History  fmt.Stringer
	// IsUninterrupted means that no command had as many steps as Options.Interruption needs.
	IsUninterrupted bool
}

// world is one run of the simulation: a cluster, its clients, and a simulated human operator. The
// operator's steps run on the goroutine that calls Run.
type world struct {
	options Options
	random  *rand.Rand // the operator's choices
	history *history
	network *network

	// site is 0 for the first cluster and 1 for the second, which only a simulation of mirrors has.
	site       int
	secondSite *world

	layout   string
	settings map[string]string // the settings that all nodes share
	machines []*machine        // the machines that belong to the cluster
	dynamic  bool              // the voters are in the metadata log (kraft.version 1)

	clientPort *port
	bootstrap  bootstrapServers
	client     *client   // the operator's client
	producer   *producer // the operator's producer
	topicCount int
	probeCount int

	application *application // nil: the world has no transactions
	// waitsForFailover makes each fault last until the partitions have failed over and accept
	// writes again.
	waitsForFailover bool

	bucket   *bucket  // nil without tiered storage
	overlaps overlaps // nil if faults and operator steps do not overlap

	syncMeter *syncMeter // nil if syncs take no time

	ledger ledger
	seen   observations
	known  knowledge

	goroutines sync.WaitGroup
	processes  []*process
	failed     context.Context // cancelled with the error of the first failed check
	setFailed  context.CancelCauseFunc
}

// overlaps is implemented by simulations in which injected faults stay active while the simulated
// operator performs other steps.
type overlaps interface {
	// removeObstacle is called when the simulated operator has waited too long for the cluster. It
	// ends one injected fault or takes one recovery step. It returns false if further waiting is
	// pointless.
	removeObstacle(cause error) bool
	// judgeLoss runs a step that may destroy data, such as wiping a disk. If the step destroys the
	// last copy of a record, later checks tolerate the loss of that record.
	judgeLoss(step func())
	// noteRename is called by a process that has renamed a file or a directory.
	noteRename(by *process, newName string)
}

const obstaclePatience = 3 * sessionTimeout

// aborted is the panic that ends the operator's steps after a check has failed.
type aborted struct{}

func recoverAbort() {
	if reason := recover(); reason != nil && reason != (aborted{}) {
		// Include the stack in the message. It would be lost if the panic happened in a coroutine.
		panic(fmt.Sprintf("%v\n%s", reason, debug.Stack()))
	}
}

func newWorld(seed uint64, o Options) *world {
	w := &world{
		options: o,
		random:  rand.New(rand.NewPCG(seed, 1)),
		history: &history{began: time.Now(), trace: o.Trace},
		network: newNetwork(seed),
	}
	w.failed, w.setFailed = context.WithCancelCause(context.Background())
	w.prepareClients()
	return w
}

// addSite returns the world of a second cluster. It shares the operator, the network and the
// history with the first.
func (w *world) addSite() *world {
	w.secondSite = &world{
		options: w.options, random: w.random, history: w.history, network: w.network, site: 1, failed: w.failed, setFailed: w.setFailed,
	}
	w.secondSite.prepareClients()
	return w.secondSite
}

func (w *world) prepareClients() {
	w.bootstrap.processes = map[string]*process{}
	w.ledger.records = map[partitionName][]*ackedRecord{}
	w.seen.metadataLeaders = map[int32]*machine{}
	w.seen.partitionLeaders = map[partitionEpoch]partitionLeader{}
	w.clientPort = w.network.attach(clientHost, false)
	w.client = w.newClient()
	w.producer = w.newProducer("a")
}

// Run simulates one world. It must be called in a bubble of testing/synctest.
func Run(seed uint64, o Options) Result {
	w := newWorld(seed, o)
	result := Result{History: w.history}
	w.play(seed, &result)
	result.Err = context.Cause(w.failed)
	result.Took = time.Since(w.history.began)
	w.close()
	return result
}

// play runs the kind of simulation that the options select, until it ends or a check fails.
func (w *world) play(seed uint64, result *Result) {
	defer recoverAbort()
	switch {
	case w.options.Groups:
		w.playGroups(seed, result)
	case w.options.Tiered:
		w.playTiered(seed, result)
	case w.options.LastCopy:
		w.playLastCopy(seed, result)
	case w.options.Mirror:
		w.playMirror(seed, result)
	default:
		w.playMistakes(seed, result)
	}
}

// playMistakes sets up a cluster and makes one or two mistakes. The cluster must serve all records
// after each.
func (w *world) playMistakes(seed uint64, result *Result) {
	first := w.chooseFirstMistake()
	result.Layout = w.layout
	clients := rand.New(rand.NewPCG(seed, 3))
	w.waitsForFailover = clients.IntN(2) == 0
	hasApplication := first.keepsData() && clients.IntN(2) == 0
	for _, m := range w.nodes() {
		m.settings["controller.quorum.election.timeout.ms"] = electionTimeoutMs
		if hasApplication {
			maps.Copy(m.settings, w.applicationSettings())
		}
	}
	w.setUp()
	if hasApplication {
		w.startApplication(clients, true)
	}
	w.goroutines.Go(func() { w.newProducer("b").keepWriting(w.failed, rand.New(rand.NewPCG(seed, 2))) })
	w.make(first, result)
	if w.oneIn(4) && !slices.Contains(movingMistakes, first.name) {
		possible := slices.DeleteFunc(w.allowedMistakes(), func(m mistake) bool {
			return !m.applies(w) || hasApplication && !m.keepsData()
		})
		if len(possible) > 0 {
			w.make(pick(w, possible), result)
		}
	}
	if w.oneIn(3) {
		w.removeSetAside()
	}
	// Restart everything, to check that no leftovers of the operator's mistakes prevent a start.
	if w.oneIn(4) {
		w.halt(w.machines...)
		w.startInAnyOrder()
		w.awaitService()
	}
	w.createTopic(w.newTopic())
	w.checkRecords()
	if hasApplication && seed%2 == 0 {
		w.application.passThroughTrash()
	}
	if hasApplication {
		w.application.finish()
	}
	if w.oneIn(2) {
		w.checkSpaceReturns(w.ledger.allTopics()[0])
	}
}

func (w *world) make(m mistake, result *Result) {
	w.logf("MISTAKE %s", m.name)
	result.Mistakes = append(result.Mistakes, m.name)
	m.play(w)
	w.checkAvailability()
	w.awaitService()
	w.checkRecords()
}

// close kills all processes, and waits until their goroutines have ended.
func (w *world) close() {
	w.setFailed(nil)
	for _, p := range w.processes {
		p.end(false)
	}
	w.clientPort.close(false)
	if w.secondSite != nil {
		w.secondSite.close()
	}
	w.goroutines.Wait()
	// The goroutines of the ZooKeeper client library sleep before they exit. Wait for them here,
	// because the synctest clock stops when the test returns.
	time.Sleep(5 * time.Second)
}

func (w *world) logf(format string, args ...any) { w.history.add(nil, fmt.Sprintf(format, args...)) }

// violate notes that a check has failed. Any goroutine may call it.
func (w *world) violate(format string, args ...any) {
	if w.failed.Err() == nil {
		w.logf("FAILED: "+format, args...)
		w.setFailed(fmt.Errorf(format, args...))
	}
}

// fail records a failed check, and aborts the simulation with a panic. Only the goroutine of the
// simulated operator may call it.
func (w *world) fail(format string, args ...any) {
	w.violate(format, args...)
	panic(aborted{})
}

// pause lets the cluster run. It does not return if a check fails meanwhile.
func (w *world) pause(d time.Duration) {
	if !clock.Sleep(w.failed, d) {
		panic(aborted{})
	}
}

// within calls try until it succeeds or the time is up, and returns its last error.
func (w *world) within(limit time.Duration, try func() error) error {
	deadline := time.Now().Add(limit)
	for interval := 20 * time.Millisecond; ; interval = min(2*interval, 500*time.Millisecond) {
		err := try()
		if err == nil || isDue(deadline) {
			return err
		}
		w.pause(interval)
	}
}

// await calls try until it succeeds. If it does not, the world fails with this complaint.
func (w *world) await(complaint string, try func() error) {
	limit := patience
	if w.overlaps != nil {
		limit = obstaclePatience
	}
	for deadline := time.Now().Add(patience); ; {
		err := w.within(limit, try)
		switch {
		case err == nil:
			return
		case w.overlaps != nil && w.overlaps.removeObstacle(err):
			deadline = time.Now().Add(patience)
		case isDue(deadline):
			w.fail("%s: %v", complaint, err)
		}
	}
}

func (w *world) oneIn(n int) bool { return w.random.IntN(n) == 0 }

func (w *world) upTo(d time.Duration) time.Duration { return time.Duration(w.random.Int64N(int64(d))) }

func pick[T any](w *world, list []T) T { return list[w.random.IntN(len(list))] }

func shuffled[T any](w *world, list []T) []T {
	list = slices.Clone(list)
	w.random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

func (w *world) machinesThat(match func(*machine) bool) []*machine {
	return slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool { return !match(m) })
}

func (w *world) brokers() []*machine     { return w.machinesThat((*machine).isBroker) }
func (w *world) controllers() []*machine { return w.machinesThat((*machine).isController) }

// nodes returns all machines but ZooKeeper's.
func (w *world) nodes() []*machine {
	return w.machinesThat(func(m *machine) bool { return !m.isZooKeeper })
}

func (w *world) onZooKeeper() bool { return w.machines[0].isZooKeeper }

// metadataServers returns the controllers, or ZooKeeper.
func (w *world) metadataServers() []*machine {
	return w.machinesThat(func(m *machine) bool { return m.isZooKeeper || m.isController() })
}

// isOnlyVoter reports whether m is the only controller of the cluster.
func (w *world) isOnlyVoter(m *machine) bool { return m.isController() && len(w.controllers()) == 1 }

func without(list []*machine, left ...*machine) []*machine {
	return slices.DeleteFunc(slices.Clone(list), func(m *machine) bool { return slices.Contains(left, m) })
}
