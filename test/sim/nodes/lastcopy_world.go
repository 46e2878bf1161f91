package nodes

import (
	"errors"
	"io"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/metadata"
)

const (
	storiesInAWorld = 7
	storiesAtOnce   = 3
	// longestWorld limits a world's duration, in case the operator repeats a recovery step
	// endlessly.
	longestWorld = 10 * time.Minute
)

var lastCopyLayouts = []string{
	"controller-and-brokers", "zookeeper-and-brokers", "combined", "single", "controller-and-brokers",
	"zookeeper-and-brokers", "zookeeper-and-broker",
}

// lastCopyWorld is a simulation that checks that the last copy of a record is never deleted by
// accident. It overlaps everything that removes data, such as reassignments, tiered storage, topic
// deletion and disk faults.
type lastCopyWorld struct {
	*tierWorld
	*looks
	moves *moveWorld   // runs the commands that move replicas
	admin *groupClient // has a timeout so long that requests take effect in order

	lastingFaults
	census census
	trash  []*trashedTopic
	clone  *clusterCopy // the running copy of the cluster, or nil

	trashExpires time.Time // the earliest expiry of the trash; zero means never

	protected *topic
	reserved  map[*topic]bool // the topics that no story may pick
	differing []*machine      // brokers whose settings would lose records
	squeezed  []*machine      // brokers whose disks have been full
	discarded []int32         // brokers that have had a disk discarded by the operator

	repairsBucket bool // the operator is recovering from the loss of objects
	// lastClaim is the length of the event history just after the last `gregor tiered claim`
	// command.
	lastClaim int
}

// story is a sequence of operator actions or events, such as deleting and restoring a topic.
// Several stories run interleaved: whenever one calls its meanwhile argument, the others advance,
// and faults may begin or end. If a fault blocks a story, only a call of the await method is sure
// to end that fault.
type story struct {
	name string
	kind string // stories of the same nonempty kind never overlap
	play func(w *lastCopyWorld, meanwhile func())
}

var stories = []story{
	{"trash", "", (*lastCopyWorld).deleteAndRestore},
	{"trash", "", (*lastCopyWorld).deleteAndRestore},
	{"protection", "", (*lastCopyWorld).meetProtection},
	{"deleted-records", "", (*lastCopyWorld).deleteRecordsOnPurpose},
	{"copy-of-cluster", "copy", (*lastCopyWorld).runCopy},
	{"full-disk", "space", (*lastCopyWorld).fillDisk},
	{"emptied-bucket", "bucket", (*lastCopyWorld).emptyBucket},
	{"balance", "moves", (*lastCopyWorld).balance},
	{"decommission", "moves", (*lastCopyWorld).decommission},
	{"lost-partition", "", (*lastCopyWorld).loseLogs},
	{"replaced-disk", "", (*lastCopyWorld).replaceDisk},
	{"unclean-election", "", (*lastCopyWorld).electStaleReplica},
	{"lost-metadata", "", (*lastCopyWorld).loseMetadata},
}

// StoryNames returns the scenario names that are valid in Options.Mistakes when Options.LastCopy is
// set.
func StoryNames() (names []string) {
	for _, s := range stories {
		names = append(names, s.name)
	}
	return slices.Compact(names)
}

// playLastCopy starts a cluster and runs overlapping operator actions and faults while clients
// produce and consume. At the end it reads all records and deletes all topics.
func (w *world) playLastCopy(seed uint64, result *Result) {
	l := &lastCopyWorld{tierWorld: &tierWorld{world: w}, moves: &moveWorld{world: w}, census: newCensus(), reserved: map[*topic]bool{}}
	l.looks = newLooks()
	l.admin = w.newGroupClient(w.clientPort, rand.New(rand.NewPCG(seed, 5)))
	l.admin.client.timeout = operatorTimeout
	w.bucket = newBucket(seed)
	w.overlaps = l
	defer l.endCopy()
	l.buildCluster(seed)
	result.Layout = w.layout
	w.startNewCluster()
	l.createTopics()

	writer := w.newProducer("b")
	writer.key = w.producer.key
	w.goroutines.Go(func() { writer.keepWriting(w.failed, rand.New(rand.NewPCG(seed, 2))) })
	w.goroutines.Go(func() { l.keepReading(w.failed, rand.New(rand.NewPCG(seed, 4))) })
	l.playStories(result)
	l.checkService()
	l.checkDisksAreFreed()
}

func (w *lastCopyWorld) buildCluster(seed uint64) {
	names := lastCopyLayouts
	if len(w.options.Layouts) > 0 {
		names = w.options.Layouts
	}
	settings := w.buildTiered(names[seed%uint64(len(names))])
	maps.Copy(settings, map[string]string{
		// The check for lost records reads the remote objects directly, so they must be
		// uncompressed.
		"rsm.config.compression.enabled": "false",
		"log.retention.ms":               usualRetention,
		"log.dirs.reserved.bytes":        strconv.Itoa(reservedBytes),
		"min.insync.replicas":            strconv.Itoa(min(2, len(w.brokers()))),
		trashRetentionKey:                "86400000",
	})
	maps.Copy(w.settings, settings)
	for _, m := range w.nodes() {
		maps.Copy(m.settings, settings)
	}
}

// createTopics creates two tiered topics, a local one and a protected one, and waits until some
// records are only in the store.
func (w *lastCopyWorld) createTopics() {
	w.producer.key = make([]byte, 100)
	first := w.drawTopic(true)
	first.settings["local.retention.ms"] = "1000"
	second := w.drawTopic(true)
	if w.oneIn(3) {
		second.settings["retention.ms"] = strconv.FormatInt(remoteRetention.Milliseconds(), 10)
	}
	w.protected = w.drawTopic(w.oneIn(2))
	w.protected.settings[protectionKey] = "true"
	for _, t := range []*topic{first, second, w.drawTopic(false), w.protected} {
		w.create(t)
	}
	w.commitPosition(first) // this creates __consumer_offsets while all brokers run
	w.fill()
	w.awaitOffload(partitionName{first.name, 0}, 1)
	w.syncDisks()
	w.takeCensus()
}

// drawTopic draws a topic that inherits its retention from its brokers.
func (w *lastCopyWorld) drawTopic(isTiered bool) *topic {
	hosts := without(without(w.brokers(), w.differing...), w.moves.leaving)
	factor := min(len(hosts), pick(w.world, []int{1, 2, 2, 3}))
	t := w.newTopicWith(factor)
	for i := range t.replicas {
		t.replicas[i] = nodeIDs(shuffled(w.world, hosts)[:factor])
	}
	t.settings = map[string]string{"retention.ms": "", "internal.segment.bytes": "1000"}
	if isTiered {
		t.settings["remote.storage.enable"] = "true"
		t.settings["local.retention.ms"] = pick(w.world, []string{"1000", "8000"})
	}
	return t
}

func (w *lastCopyWorld) create(t *topic) {
	w.await("the cluster creates no topic", func() error {
		err := w.createTopicAt(w.servingBroker().brokerAddress(), t)
		if made := w.moves.image().Topic(t.name); made != nil && errors.Is(err, kerr.TopicAlreadyExists) { // an answer was lost
			t.id = made.ID
			w.ledger.addTopic(t)
			return nil
		}
		return err
	})
	w.logf("topic %s has %s", t.name, describeSettings(t.settings, nil))
}

// pickTopic reserves a random topic until release is called. One is always free, because there are
// more topics than concurrent callers.
func (w *lastCopyWorld) pickTopic(except ...*topic) (t *topic, release func()) {
	free := slices.DeleteFunc(w.ledger.allTopics(), func(t *topic) bool { return w.reserved[t] || slices.Contains(except, t) })
	t = pick(w.world, free)
	w.reserved[t] = true
	return t, func() { delete(w.reserved, t) }
}

func (w *lastCopyWorld) pickPartition() (name partitionName, release func()) {
	t, release := w.pickTopic()
	return pick(w.world, t.partitions()), release
}

// runningStory is a sequence of operator actions that is in progress. Calling step runs the
// sequence until it next yields to the other sequences.
type runningStory struct {
	story
	step func() (_ struct{}, goesOn bool)
}

// playStories interleaves a few sequences of operator actions, one step at a time. After each step
// it checks that no record has lost its last copy.
func (w *lastCopyWorld) playStories(result *Result) {
	var running []runningStory
	for len(result.Mistakes) < storiesInAWorld || len(running) > 0 {
		possible := w.storiesBeside(running)
		turn := w.random.IntN(storiesAtOnce)
		if turn >= len(running) && len(possible) > 0 && len(result.Mistakes) < storiesInAWorld {
			next := pick(w.world, possible)
			result.Mistakes = append(result.Mistakes, next.name)
			step, stop := iter.Pull(w.stepsOf(next))
			defer stop()
			turn = len(running)
			running = append(running, runningStory{next, step})
		}
		if len(running) == 0 {
			return
		}
		turn %= len(running)
		w.logf("STORY %s", running[turn].name)
		if _, goesOn := running[turn].step(); !goesOn {
			running = slices.Delete(running, turn, turn+1)
		}
		w.pause(w.upTo(pick(w.world, []time.Duration{20 * time.Millisecond, time.Second, 4 * time.Second})))
		w.takeCensus()
		w.changeFaults()
		if w.oneIn(2) {
			w.tryToWrite()
		}
	}
}

func (w *lastCopyWorld) storiesBeside(running []runningStory) []story {
	return slices.DeleteFunc(slices.Clone(stories), func(s story) bool {
		isBusy := s.kind != "" && slices.ContainsFunc(running, func(r runningStory) bool { return r.kind == s.kind })
		return isBusy || len(w.options.Mistakes) > 0 && !slices.Contains(w.options.Mistakes, s.name)
	})
}

// stepsOf turns a sequence of operator actions into an iterator that yields after each step. If a
// check fails, the iterator just ends. The main loop notices the failure at its next call of pause.
func (w *lastCopyWorld) stepsOf(s story) iter.Seq[struct{}] {
	return func(yield func(struct{}) bool) {
		defer recoverAbort()
		s.play(w, func() {
			if !yield(struct{}{}) {
				panic(aborted{})
			}
		})
	}
}

// checkService ends all faults, and reads all records from their leaders.
func (w *lastCopyWorld) checkService() {
	w.endAllFaults()
	w.awaitService()
	w.moves.awaitReassignments()
	w.letDifferingBrokersLead()
	w.takeCensus()
	w.logf("read all records")
	for _, name := range w.ledger.partitions() {
		w.checkTieredRecords(name)
	}
}

// checkDisksAreFreed checks that uploaded records are removed from the local disks. It then deletes
// all topics, and checks that none of their data remains once they are purged from the trash.
func (w *lastCopyWorld) checkDisksAreFreed() {
	ends := map[partitionName]int64{}
	names := slices.DeleteFunc(w.ledger.partitions(), func(name partitionName) bool { return !w.topicOf(name).isTiered() })
	for _, name := range names {
		ends[name] = w.awaitOffset(name, latestOffset)
	}
	for _, name := range names {
		w.awaitOffload(name, ends[name])
	}
	w.takeCensus()
	for _, name := range names {
		w.checkTieredRecords(name)
	}
	w.alter(metadata.TopicConfig, w.protected.name, map[string]string{protectionKey: "false"})
	began := time.Now()
	for _, t := range w.ledger.allTopics() {
		w.moveToTrash(t)
	}
	if w.oneIn(2) {
		w.emptyTrash(slices.Clone(w.trash)...)
	} else {
		w.letTrashExpire(began)
	}
	w.awaitEmptyStore()
	for _, t := range w.deleted {
		w.checkDeleted(t)
	}
}

// alter changes the dynamic configuration of a resource through any broker that is serving. It
// retries until it succeeds.
func (w *lastCopyWorld) alter(kind metadata.ConfigKind, name string, values map[string]string) {
	w.logf("set %s for the %v %q", describeSettings(values, nil), kind, name)
	w.await("the cluster changes no setting", func() error { return w.send(alterRequest(kind, name, values)) })
}

// send sends an admin request. If the outcome is unknown, it waits until the request can no longer
// take effect. There are two such cases:
//   - The connection was closed. A fenced broker closes its client connections but, as in Kafka,
//     may still forward their requests.
//   - DeleteTopics timed out. It may still reach the controller, and would delete the topic again
//     after a restore.
func (w *lastCopyWorld) send(req kmsg.Request) error {
	// An EOF that arrives within this time means that the connection was already closed when the
	// request was sent.
	const roundTrip = 10 * time.Millisecond
	began := time.Now()
	err := w.admin.send(req)
	isLateDeletion := req.Key() == kmsg.DeleteTopics.Int16() && errors.Is(err, kerr.RequestTimedOut)
	if isLateDeletion || errors.Is(err, io.EOF) && time.Since(began) > roundTrip {
		w.logf("%s may still take effect: %v", kmsg.NameForKey(req.Key()), err)
		w.pause(operatorTimeout)
	}
	return err
}
