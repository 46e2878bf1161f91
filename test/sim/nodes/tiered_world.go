package nodes

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"
)

const (
	storeURLKey = "remote.log.storage.url"
	// remoteRetention is retention.ms of the topics that have one.
	remoteRetention = 15 * time.Second
	// hourSeeds sets how rarely the object store is down for a whole hour: in one of 50 simulation
	// runs. Such a run takes as long as several ordinary runs.
	hourSeeds = 50
)

// tieredLayouts names the cluster layouts that the tiered storage simulation chooses from.
var tieredLayouts = []string{
	"controller-and-brokers", "single", "combined", "zookeeper-and-brokers", "controller-and-brokers", "zookeeper-and-broker",
}

// tieredVariations are settings that some clusters with tiered storage have.
var tieredVariations = []map[string]string{
	{"rsm.config.chunk.size": "150"}, // less than a batch
	{"rsm.config.compression.enabled": "true"},
	{"follower.fetch.last.tiered.offset.enable": "true"},
	{"rlmm.config.remote.log.metadata.topic.num.partitions": "1"},
}

// tierWorld is a world whose topics keep only their newest records on the brokers. A producer and a
// consumer run all the time.
type tierWorld struct {
	*world
	starts  allowedStarts
	deleted []*topic
	// repeaters are producers that have written one record each. They resend it later to test
	// deduplication.
	repeaters map[partitionName]*producer
}

// trouble is a failure scenario for a cluster with tiered storage. Its play function starts with a
// cluster that serves requests. When play returns, the simulated operator ends all faults of the
// remote store and starts all stopped servers.
type trouble struct {
	name    string
	brokers int // the minimum number of brokers
	play    func(*tierWorld)
}

var troubles = []trouble{
	{"store-down", 1, (*tierWorld).storeIsDown},
	{"store-faults", 1, (*tierWorld).storeHasFaults},
	{"death-in-copy", 1, (*tierWorld).dieInCopy},
	{"death-in-deletion", 1, (*tierWorld).dieInDeletion},
	{"power-failure", 1, (*tierWorld).losePower},
	{"unclean-election", 3, (*tierWorld).electUncleanly},
	{"lost-replica", 3, (*tierWorld).loseReplica},
	{"lost-partition", 1, (*tierWorld).losePartition},
	{"moved-replica", 1, (*tierWorld).moveReplica},
	{"switched-off", 1, (*tierWorld).switchOffAndOn},
	{"no-store", 1, (*tierWorld).forgetStore},
	{"wrong-bucket", 1, (*tierWorld).nameWrongBucket},
	{"removed-files", 1, (*tierWorld).removeSmallFiles},
}

// TroubleNames returns the names of the failure scenarios of the tiered storage simulation. They
// are its valid values for Options.Mistakes.
func TroubleNames() (names []string) {
	for _, t := range troubles {
		names = append(names, t.name)
	}
	return names
}

// playTiered runs the tiered storage simulation for one seed. It plays several failure scenarios,
// checks the cluster between them, and finally deletes all topics.
func (w *world) playTiered(seed uint64, result *Result) {
	t := &tierWorld{world: w, repeaters: map[partitionName]*producer{}}
	w.bucket = newBucket(seed)
	anHour := seed%hourSeeds == hourSeeds-1
	t.buildCluster(seed, anHour)
	result.Layout = w.layout
	w.startNewCluster()
	w.producer.key = make([]byte, 100)
	t.createTieredTopic(t.newTieredTopic())
	expiring := t.newTieredTopic()
	expiring.settings["retention.ms"] = strconv.FormatInt(remoteRetention.Milliseconds(), 10)
	t.createTieredTopic(expiring)
	t.fill()
	t.checkCluster()
	if anHour {
		t.storeIsDownForAnHour()
		t.checkCluster()
	}

	writer := w.newProducer("b")
	writer.key = w.producer.key
	w.goroutines.Go(func() { writer.keepWriting(w.failed, rand.New(rand.NewPCG(seed, 2))) })
	w.goroutines.Go(func() { t.keepReading(w.failed, rand.New(rand.NewPCG(seed, 4))) })
	possible := slices.DeleteFunc(slices.Clone(troubles), func(t trouble) bool {
		return len(w.brokers()) < t.brokers || len(w.options.Mistakes) > 0 && !slices.Contains(w.options.Mistakes, t.name)
	})
	for round := 0; round < 4 && len(possible) > 0; round++ {
		next := pick(w, possible)
		w.logf("TROUBLE %s", next.name)
		result.Mistakes = append(result.Mistakes, next.name)
		if w.oneIn(2) {
			t.live(2 * time.Second) // so that there is something to copy
		}
		if w.oneIn(4) {
			t.failStore("has all faults now and then", rareFaults)
		}
		next.play(t)
		// Sometimes skip the wait for a healthy cluster, so that the next failure hits brokers that
		// are still catching up with the remote store.
		if w.oneIn(3) {
			t.endFaults()
		} else {
			t.checkCluster()
		}
	}
	t.checkCluster()
	t.checkNothingIsLeft()
}

func (w *tierWorld) buildCluster(seed uint64, cheap bool) {
	names := tieredLayouts
	if len(w.options.Layouts) > 0 {
		names = w.options.Layouts
	} else if cheap {
		names = []string{"single"}
	}
	settings := w.buildTiered(names[seed%uint64(len(names))])
	for _, m := range w.nodes() {
		maps.Copy(m.settings, settings)
	}
}

// buildTiered creates the machines of the named cluster layout, and returns the tiered storage
// settings for its nodes.
func (w *tierWorld) buildTiered(name string) map[string]string {
	w.build(layouts[slices.IndexFunc(layouts, func(l layout) bool { return l.name == name })])
	replicas := strconv.Itoa(len(w.brokers()))
	settings := map[string]string{
		storeURLKey:                                                "file:///bucket", // replaced by the in-memory store
		"remote.log.manager.task.interval.ms":                      "2000",
		"remote.log.manager.task.retry.backoff.max.ms":             "3000",
		"rlmm.config.remote.log.metadata.topic.num.partitions":     "2",
		"rlmm.config.remote.log.metadata.topic.replication.factor": replicas,
		"offsets.topic.replication.factor":                         replicas,
		"offsets.topic.num.partitions":                             "1",
		"log.retention.check.interval.ms":                          "1000",
		"log.segment.delete.delay.ms":                              "500",
	}
	for _, variation := range tieredVariations {
		if w.oneIn(3) {
			maps.Copy(settings, variation)
		}
	}
	return settings
}

// newTieredTopic returns a random tiered topic with only a few records per segment. Its local
// retention is one second, so brokers delete a segment soon after uploading it.
func (w *tierWorld) newTieredTopic() *topic {
	t := w.newTopicWith(min(len(w.brokers()), 2+w.random.IntN(2)))
	t.settings = map[string]string{
		"remote.storage.enable":  "true",
		"local.retention.ms":     "1000",
		"internal.segment.bytes": pick(w.world, []string{"400", "1000"}),
		"index.interval.bytes":   pick(w.world, []string{"100", "4096"}),
	}
	return t
}

func (w *tierWorld) createTieredTopic(t *topic) {
	w.createTopic(t)
	w.logf("topic %s has %s", t.name, describeSettings(t.settings, nil))
}

func (w *tierWorld) deleteTieredTopic(t *topic) {
	w.deleteTopic(t)
	w.deleted = append(w.deleted, t)
}

// fill writes enough to each partition to seal a segment.
func (w *tierWorld) fill() {
	for range 3 {
		w.write()
	}
}

// live lets the cluster run for a random time up to atMost. Meanwhile it attempts some writes,
// which may fail.
func (w *tierWorld) live(atMost time.Duration) {
	for range 3 {
		w.tryToWrite()
		w.pause(w.upTo(atMost / 3))
	}
}

// topicOf returns the topic of a partition; nil if it has been deleted.
func (w *tierWorld) topicOf(name partitionName) *topic {
	for _, t := range w.ledger.allTopics() {
		if t.name == name.topic {
			return t
		}
	}
	return nil
}

// currentView returns the cluster as a broker describes it.
func (w *tierWorld) currentView() (v view) {
	w.await("no broker describes the cluster", func() (err error) {
		v, err = w.anyView()
		return err
	})
	return v
}

func (w *tierWorld) broker(id int32) *machine {
	return w.machinesThat(func(m *machine) bool { return m.id == id })[0]
}
