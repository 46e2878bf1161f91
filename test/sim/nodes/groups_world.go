package nodes

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"gregor/internal/base/clock"
)

// The intervals and timeouts of groups are short, because each simulated second costs processor
// time.
const (
	memberSession    = 4 * time.Second
	memberHeartbeat  = time.Second
	rebalanceTimeout = 2 * memberSession
	recordLock       = 3 * time.Second
)

// messageBytes is message.max.bytes. It is small, so that a request that is too large is cheap.
const messageBytes = 30_000

// groupLayouts lists the cluster layouts from which the group simulation picks. Two layouts whose
// metadata lives on a separate server are listed twice, so that they are picked more often. There,
// one broker's failure does not affect the other brokers, which allows the strictest checks.
var groupLayouts = []string{
	"single", "combined", "controllers-and-brokers",
	"controller-and-brokers", "controller-and-brokers", "zookeeper-and-brokers", "zookeeper-and-brokers",
}

// groupVariations are settings that some clusters with groups have.
var groupVariations = []map[string]string{
	{"group.consumer.assignment.interval.ms": "0", "group.share.assignment.interval.ms": "0", "group.streams.assignment.interval.ms": "0"},
	{"share.coordinator.snapshot.update.records.per.snapshot": "3", "share.coordinator.state.topic.prune.interval.ms": "5000"},
	{"offsets.topic.num.partitions": "1", "share.coordinator.state.topic.num.partitions": "1"},
	{"group.rebalance.heartbeat.interval.ms": "0"},
	{"group.streams.num.standby.replicas": "1"},
	{"log.cleaner.backoff.ms": "3000"},
}

// groupWorld is a simulated cluster in which groups consume topics. Each group member runs in its
// own goroutine. So do the producer, and one client that fetches metadata for all the others. These
// goroutines share only fields that are atomic or guarded by a mutex.
type groupWorld struct {
	*world
	seed uint64

	groups      []*group
	memberCount int
	admin       *groupClient // the operator's client

	impaired *machine // the machine that is down, cut off or stalled, or nil
	moving   []string // the topics with reassignments that may not have ended
	// calmAt is the time by which all connections to an unresponsive server will have timed out.
	calmAt  time.Time
	settled bool // nothing was done to the cluster since it was last seen in full service

	topics       topicRegistry
	disturbances disturbances
	metadata     atomic.Pointer[view] // what clients know; it may be stale
	flawless     atomic.Bool          // stops members from dropping responses
}

// playGroups runs rounds in which changes of the cluster coincide with changes in groups.
func (w *world) playGroups(seed uint64, result *Result) {
	g := &groupWorld{world: w, seed: seed}
	g.buildCluster()
	result.Layout = w.layout
	w.startNewCluster()
	g.startClients()
	for range 10 {
		g.playRound()
		if !w.oneIn(4) {
			g.checkGroups()
		}
		if w.oneIn(5) {
			g.checkDeliveries()
		}
	}
	g.checkGroups()
	g.checkDeliveries()
	g.checkRefusals(pick(w, g.groups))
}

func (w *groupWorld) buildCluster() {
	names := groupLayouts
	if len(w.options.Layouts) > 0 {
		names = w.options.Layouts
	}
	name := pick(w.world, names)
	w.build(layouts[slices.IndexFunc(layouts, func(l layout) bool { return l.name == name })])
	settings := w.groupSettings()
	for _, variation := range groupVariations {
		if w.oneIn(3) {
			maps.Copy(settings, variation)
		}
	}
	for _, m := range w.nodes() {
		maps.Copy(m.settings, settings)
	}
}

func (w *groupWorld) groupSettings() map[string]string {
	ms := func(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
	replicas := strconv.Itoa(len(w.brokers()))
	minISR := strconv.Itoa(w.minISR())
	settings := map[string]string{
		"auto.leader.rebalance.enable": "false", // leaders change only when the operator has disturbed them
		"log.retention.ms":             "-1",
		"message.max.bytes":            strconv.Itoa(messageBytes),
		"default.replication.factor":   replicas,
		"min.insync.replicas":          minISR,

		"offsets.topic.num.partitions":                     "2",
		"offsets.topic.replication.factor":                 replicas,
		"share.coordinator.state.topic.num.partitions":     "2",
		"share.coordinator.state.topic.replication.factor": replicas,
		"share.coordinator.state.topic.min.isr":            minISR,

		"group.min.session.timeout.ms":             ms(memberSession),
		"group.initial.rebalance.delay.ms":         "100",
		"group.streams.initial.rebalance.delay.ms": "100",
		"group.share.initialize.retry.interval.ms": "5000",
		"group.share.min.record.lock.duration.ms":  ms(recordLock),
		"group.share.record.lock.duration.ms":      ms(recordLock),
		"group.share.max.delivery.count.limit":     strconv.Itoa(deliveryLimit),
	}
	if w.settings["log.roll.ms"] != "" {
		// Do not roll segments too often. A fetch reads only one segment, so with tiny segments the
		// consumers fall behind the producer.
		settings["log.roll.ms"] = "3000"
	}
	for _, kind := range []string{"consumer", "share", "streams"} {
		settings["group."+kind+".min.session.timeout.ms"] = ms(memberSession)
		settings["group."+kind+".session.timeout.ms"] = ms(memberSession)
		settings["group."+kind+".min.heartbeat.interval.ms"] = ms(memberHeartbeat)
		settings["group."+kind+".heartbeat.interval.ms"] = ms(memberHeartbeat)
	}
	return settings
}

// minISR returns min.insync.replicas, which is also the lowest replication factor. With 2, a power
// failure of one broker loses no acknowledged record.
func (w *world) minISR() int { return (len(w.brokers()) + 1) / 2 }

// startClients creates the topics, and starts the producer and the first members.
func (w *groupWorld) startClients() {
	w.admin = w.newGroupClient(w.clientPort, w.newRandom(0))
	w.admin.client.timeout = operatorTimeout
	for _, name := range topicNames[:len(topicNames)-1] {
		w.createGroupTopic(name)
	}
	w.metadata.Store(&view{})
	w.goroutines.Go(func() { w.keepFetchingMetadata(w.failed, w.newRandom(1)) })
	w.goroutines.Go(func() { w.keepProducing(w.failed, w.newRandom(2)) })
	for i, kind := range []groupKind{shareKind, consumerKind, streamsKind, pick(w.world, []groupKind{classicKind, shareKind})} {
		g := w.newGroup(fmt.Sprint("g", i), kind)
		w.groups = append(w.groups, g)
		w.populate(g)
	}
	if !w.oneIn(4) {
		w.checkGroups()
	}
}

// newRandom returns a separate random source for one client, so that its choices do not affect
// other clients.
func (w *groupWorld) newRandom(client int) *rand.Rand {
	return rand.New(rand.NewPCG(w.seed, uint64(1000+client)))
}

// playRound runs one round of the simulation:
//  1. It makes one or two changes to the cluster.
//  2. Group members join or leave within one heartbeat interval before or after those changes.
//  3. The operator may send admin requests for a group, before the cluster has settled.
func (w *groupWorld) playRound() {
	if w.oneIn(4) {
		w.changeMembers()
	}
	w.changeCluster()
	if w.oneIn(4) {
		w.changeCluster()
	}
	w.pause(w.upTo(pick(w.world, []time.Duration{10 * time.Millisecond, 50 * time.Millisecond, memberHeartbeat})))
	w.changeMembers()
	if w.oneIn(2) {
		w.administer(pick(w.world, w.groups))
	}
	w.pause(w.upTo(memberHeartbeat))
}

// keepFetchingMetadata refreshes the clients' metadata until ctx ends. It asks random brokers,
// including isolated brokers with stale metadata.
func (w *groupWorld) keepFetchingMetadata(ctx context.Context, random *rand.Rand) {
	c := w.newGroupClient(w.clientPort, random)
	for clock.Sleep(ctx, 250*time.Millisecond) {
		if v, err := c.client.describe(c.anyBroker()); err == nil {
			w.metadata.Store(&v)
		}
	}
}

// checkGroups repairs all faults. It then checks that every partition and streams task gets
// assigned to a member, and that no committed offset was lost.
func (w *groupWorld) checkGroups() {
	w.settle()
	w.logf("check the groups")
	for _, g := range w.groups {
		w.await("not everything is assigned", func() error { return w.checkAssignment(g) })
		w.checkOffsets(g)
	}
}
