package nodes

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	mirrorName = "dr"
	// takeoversInAWorld lets each site take over twice.
	takeoversInAWorld = 4
)

var mirrorLayouts = []string{"combined", "single", "zookeeper-and-brokers", "controller-and-brokers", "zookeeper-and-broker"}

// mirrorWorld is a simulation of two clusters, which take turns as the source and the target of a
// mirror. The embedded world is that of the first site, and serves only for the operator's clock,
// choices and history.
type mirrorWorld struct {
	*world
	lastingFaults
	source, target *site
	topics         []*topic // the topics of the source
	isTiered       bool
	// cuts has the offsets up to which the last takeover had copied.
	cuts map[partitionName]int64
	// usedIDs has the source's producer ids that a producer of the target has used too.
	usedIDs map[int64]bool
	// trimmedTo has the offsets before which records are known to be deleted, at either site.
	trimmedTo map[partitionName]int64
	// isReversing is set from the swap of the sites until the new target follows.
	isReversing bool
	// faultCount counts the faults that have begun.
	faultCount int
	// unreached is set while no command has had the step that Options.Interruption names.
	unreached bool
}

// site is one of the two clusters.
type site struct {
	*world
	admin *groupClient
	// isDurable is set if the brokers sync every record. Otherwise only one of them may lose power
	// at a time.
	isDurable bool
	logs      committedLogs
	load      *workload // nil while no clients run
}

// mirrorEvent is something that happens while the target follows the source.
type mirrorEvent struct {
	name string
	play func(*mirrorWorld)
}

var mirrorEvents = []mirrorEvent{
	{"new-topic", (*mirrorWorld).addTopic},
	{"added-partition", (*mirrorWorld).addPartition},
	{"trimmed-source", (*mirrorWorld).trimSource},
	{"paused-mirror", (*mirrorWorld).pauseAndResume},
	{"balanced-target", (*mirrorWorld).balanceTarget},
	{"trashed-copy", (*mirrorWorld).trashCopy},
	{"full-target", (*mirrorWorld).fillTarget},
	{"cut-link", (*mirrorWorld).cutLink},
	{"restored-source", (*mirrorWorld).restoreSource},
	{"refused-commands", (*mirrorWorld).meetRefusals},
}

// MirrorEventNames returns the names that are valid in Options.Mistakes when Options.Mirror is set.
func MirrorEventNames() (names []string) {
	for _, e := range mirrorEvents {
		names = append(names, e.name)
	}
	return names
}

// playMirror starts two clusters, and lets the second one mirror the first. They change their roles
// several times, by a promotion or a failover and then a reverse.
func (w *world) playMirror(seed uint64, result *Result) {
	// A mirror moves the producer ids to a number that grows with the date, and is 0 in the year
	// in which simulated time begins.
	time.Sleep(time.Until(time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)))
	w.history.began = time.Now()
	m := &mirrorWorld{world: w, unreached: true, usedIDs: map[int64]bool{}, trimmedTo: map[partitionName]int64{}}
	m.buildSites(seed)
	result.Layout = m.source.layout + " and " + m.target.layout
	m.createTopics()
	m.source.startWorkload(m.topics)
	w.pause(w.upTo(4 * time.Second))
	if w.options.Interruption != nil {
		m.createAndDeleteEmpty()
	}
	m.create()
	if w.options.Interruption != nil {
		m.playAllCommands()
		result.IsUninterrupted = m.unreached
		return
	}
	for turn := 1; ; turn++ {
		m.playEvents(result)
		if w.oneIn(2) {
			result.Mistakes = append(result.Mistakes, "promote")
			m.promote()
		} else {
			result.Mistakes = append(result.Mistakes, "failover")
			m.failOver()
		}
		if turn == takeoversInAWorld {
			break
		}
		m.reverse()
	}
	m.deleteMirror()
}

// playAllCommands runs each command but create, and fails back twice.
func (w *mirrorWorld) playAllCommands() {
	w.pauseAndResume()
	w.failOver()
	w.reverse()
	w.promote()
	w.reverse()
	w.promote()
	w.deleteMirror()
}

// playEvents lets the target follow for a while, through faults and changes of both clusters.
func (w *mirrorWorld) playEvents(result *Result) {
	possible := slices.DeleteFunc(slices.Clone(mirrorEvents), func(e mirrorEvent) bool {
		return len(w.options.Mistakes) > 0 && !slices.Contains(w.options.Mistakes, e.name)
	})
	for range w.random.IntN(5) {
		next := pick(w.world, possible)
		w.logf("EVENT %s", next.name)
		result.Mistakes = append(result.Mistakes, next.name)
		next.play(w)
		w.live()
	}
	if w.oneIn(2) {
		w.source.stopWorkload()
		w.endAllFaults()
		w.awaitCopy()
		w.source.startWorkload(w.topics)
		w.live()
	}
}

// live lets the clusters run for a while, checks the target, and changes the faults.
func (w *mirrorWorld) live() {
	w.pause(w.upTo(pick(w.world, []time.Duration{100 * time.Millisecond, time.Second, 4 * time.Second})))
	w.checkTarget()
	if w.options.Interruption == nil {
		w.changeFaults()
	}
}

func (w *mirrorWorld) buildSites(seed uint64) {
	names := mirrorLayouts
	if len(w.options.Layouts) > 0 {
		names = w.options.Layouts
	}
	count := uint64(len(names))
	w.isTiered = w.options.Interruption == nil && w.oneIn(3)
	second := w.addSite()
	w.source = w.buildSite(w.world, names[(seed+seed/count+1)%count], seed)
	w.target = w.buildSite(second, names[seed%count], seed)
}

func (w *mirrorWorld) buildSite(at *world, name string, seed uint64) *site {
	s := &site{world: at, admin: at.newGroupClient(at.clientPort, rand.New(rand.NewPCG(seed, 5)))}
	s.logs.byName = map[partitionName]*committedLog{}
	s.admin.client.timeout = operatorTimeout
	at.overlaps = w
	settings := map[string]string{}
	if w.isTiered {
		at.bucket = newBucket(seed)
		settings = (&tierWorld{world: at}).buildTiered(name)
	} else {
		at.build(layouts[slices.IndexFunc(layouts, func(l layout) bool { return l.name == name })])
	}
	maps.Copy(settings, at.applicationSettings())
	maps.Copy(settings, map[string]string{
		"controller.quorum.election.timeout.ms": electionTimeoutMs,
		"default.replication.factor":            strconv.Itoa(len(at.brokers())),
		"min.insync.replicas":                   strconv.Itoa(at.minISR()),
		"log.roll.ms":                           "2000",
		"log.cleaner.backoff.ms":                "1000",
		"log.cleaner.dedupe.buffer.size":        "2097152",
		trashRetentionKey:                       "86400000",
	})
	s.isDurable = len(at.brokers()) == 1 || w.oneIn(2)
	if s.isDurable {
		settings["log.flush.interval.messages"] = "1"
	}
	maps.Copy(at.settings, settings)
	for _, m := range at.nodes() {
		maps.Copy(m.settings, settings)
	}
	at.startNewCluster()
	return s
}

// The settings of the kinds of topics.
var (
	compactedSettings = map[string]string{"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "min.compaction.lag.ms": "1000"}
	expiringSettings  = map[string]string{"retention.ms": "6000"}
	tieredSettings    = map[string]string{"remote.storage.enable": "true", "local.retention.ms": "1000"}
)

func (t *topic) isCompacted() bool { return t.settings["cleanup.policy"] == "compact" }

// losesRecords reports whether a cluster removes records of the topic by itself.
func (t *topic) losesRecords() bool { return t.isCompacted() || t.settings["retention.ms"] != "" }

// createTopics creates a topic of each kind. The first one gets the transactions.
func (w *mirrorWorld) createTopics() {
	kinds := []map[string]string{nil, compactedSettings, expiringSettings}
	if w.isTiered {
		kinds = append(kinds, tieredSettings)
	}
	for i, settings := range shuffled(w.world, kinds) {
		w.createAtSource(settings, max(2-i, 1))
	}
	w.source.awaitHealth()
}

func (w *mirrorWorld) createAtSource(settings map[string]string, partitions int) {
	s := w.source
	w.topicCount++
	t := &topic{name: fmt.Sprint("t", w.topicCount), minISR: s.minISR(), settings: settings}
	for range partitions {
		t.replicas = append(t.replicas, s.drawReplicas())
	}
	w.logf("create topic %s with %d partitions and %s", t.name, partitions, describeSettings(settings, nil))
	w.await("the source creates no topic", func() error {
		_, err := s.client.createTopic(s.admin.anyBroker(), t)
		return unless(err, kerr.TopicAlreadyExists)
	})
	w.topics = append(w.topics, t)
}

func (s *site) drawReplicas() []int32 {
	return nodeIDs(shuffled(s.world, s.brokers())[:min(len(s.brokers()), 3)])
}

func (w *mirrorWorld) partitions() (names []partitionName) {
	for _, t := range w.topics {
		names = append(names, t.partitions()...)
	}
	return names
}

// image returns the newest metadata that a running broker has.
func (s *site) image() *metadata.Image { return (&moveWorld{world: s.world}).image() }

// health returns an error unless all servers run, and every broker knows a leader and a full ISR
// for each partition.
func (s *site) health() error {
	if err := s.inService(); err != nil {
		return err
	}
	for _, m := range s.brokers() {
		v, err := s.client.describe(m.brokerAddress())
		if err != nil {
			return err
		}
		for name, p := range v.partitions {
			if v.brokers[p.Leader] == "" || len(p.ISR) < len(p.Replicas) {
				return fmt.Errorf("at %v, %v has the leader %d, the replicas %v and the ISR %v", m, name, p.Leader, p.Replicas, p.ISR)
			}
		}
	}
	return nil
}

func (s *site) awaitHealth() { s.await("a cluster does not recover", s.health) }
