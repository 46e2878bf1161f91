package nodes

import (
	"slices"
	"time"
)

// outages are failures that the operator does not cause. The rest of the cluster must keep serving
// without help.
var outages = []mistake{
	{"slow-disk", always, slowDisk},
	{"hung-disk", always, hungDisk},
	{"full-disk", always, fullDisk},
	{"silent-machine", hasSeveralBrokers, silentMachine},
	{"all-killed", hasSeveralBrokers, func(w *world) { allKilled(w, false) }},
	{"all-killed-twice", hasSeveralBrokers, func(w *world) { allKilled(w, true) }},
	{"stale-replica", hasSeveralBrokers, staleReplica},
	{"one-way-link", hasSeveralServers, oneWayLink},
	{"unreachable-broker", hasThreeBrokers, unreachableBroker},
	{"unreachable-broker-of-two", hasTwoBrokers, unreachableBroker},
	{"unreachable-controller-on-zookeeper", hasBrokersOnZooKeeper, unreachableController},
	{"crashed-leader", hasSeveralBrokers, crashedLeader},
	{"missed-deletion", hasSeveralBrokers, missedDeletion},
}

func hasSeveralBrokers(w *world) bool     { return len(w.brokers()) > 1 }
func hasTwoBrokers(w *world) bool         { return len(w.brokers()) == 2 }
func hasThreeBrokers(w *world) bool       { return len(w.brokers()) == 3 }
func hasBrokersOnZooKeeper(w *world) bool { return hasSeveralBrokers(w) && w.onZooKeeper() }

// liveWithOutage checks that the cluster becomes available while an outage lasts. In most runs it
// checks again after all failover timeouts have expired.
func (w *world) liveWithOutage() {
	settled := time.Now().Add(failoverLimit)
	w.checkAvailability()
	if w.oneIn(4) { // the outage ends while the cluster reacts to it
		w.pause(w.upTo(sessionTimeout))
		return
	}
	w.pause(time.Until(settled))
	if working := w.workingBrokers(); w.hasQuorum() && len(working) > 0 {
		t := w.newTopicWith(1)
		t.replicas = [][]int32{nodeIDs(shuffled(w, working))}
		w.awaitCreation(t, pick(w, working))
	}
	w.checkAvailability()
	w.checkReadiness()
	w.checkApplicationWorks()
}

func (w *world) checkApplicationWorks() {
	if w.application != nil && w.application.mustWork() {
		w.application.awaitCommit()
	}
}

func (w *world) workingBrokers() []*machine {
	return w.machinesThat(func(m *machine) bool { return m.isBroker() && w.works(m) })
}

func (w *world) activeControllers() []*machine {
	return slices.DeleteFunc(w.nodes(), func(m *machine) bool { return !m.process.node.Load().IsActiveController() })
}

// pickVictim draws a node. Half of the time it is the active controller.
func (w *world) pickVictim() *machine {
	m := pick(w, w.nodes())
	active := w.activeControllers()
	if w.oneIn(2) && len(active) > 0 {
		return active[0]
	}
	return m
}

// slowestCall is the longest delay of a call to a slow disk. It is well below
// log.dir.hang.timeout.ms, but creating a segment takes tens of calls.
const slowestCall = 200 * time.Millisecond

func slowDisk(w *world) {
	longest := pick(w, []time.Duration{10 * time.Millisecond, 50 * time.Millisecond, slowestCall})
	w.liveWithDisk(&diskFault{affects: pick(w, []operations{syncs, changes, allCalls}), longest: longest})
}

func hungDisk(w *world) {
	w.liveWithDisk(&diskFault{affects: pick(w, []operations{syncs, changes, allCalls})})
}

func fullDisk(w *world) { w.liveWithDisk(&diskFault{full: true}) }

// liveWithDisk injects a temporary fault into a random disk of a node. Only the data on that disk
// may be affected, and the node must recover without help. During the fault, the node may be
// assigned many new replicas or receive SIGTERM.
func (w *world) liveWithDisk(f *diskFault) {
	w.awaitReadiness()
	m := w.pickVictim()
	heal := w.impairDisk(place{m, pick(w, m.allDirs())}, f)
	stops := w.oneIn(5)
	healthy := w.workingBrokers()
	if stops {
		healthy = without(healthy, m)
	}
	allowFencing := w.forbidFencing(healthy)
	defer allowFencing()
	var burden *topic
	if m.isBroker() && w.oneIn(2) {
		burden = w.burden(m)
	}
	w.liveWithOutage()
	if stops {
		w.terminate(m)
		w.checkAvailability()
	}
	heal()
	if stops {
		w.stop(m)
		w.start(m)
	}
	w.checkAvailability()
	w.awaitService()
	if burden != nil {
		w.deleteTopic(burden)
	}
}

// burden asks for a topic with many partitions on one broker, and does not wait for the answer.
// Nobody writes to that topic.
func (w *world) burden(m *machine) *topic {
	t := w.newTopicWith(1)
	t.replicas = slices.Repeat([][]int32{{m.id}}, 12)
	addr := pick(w, w.brokers()).brokerAddress()
	w.goroutines.Go(func() {
		_, err := w.newClient().createTopic(addr, t)
		w.logf("create topic %s on %v: %v", t.name, m, err)
	})
	return t
}

// silentMachine makes a machine die without closing its connections. The machine comes back only
// after the cluster has served without it.
func silentMachine(w *world) {
	w.awaitReadiness()
	m := w.pickVictim()
	w.cutPower(m)
	allowFencing := w.forbidFencing(w.workingBrokers())
	w.liveWithOutage()
	allowFencing()
	if w.hasQuorum() && w.oneIn(2) { // a start must not wait for the silent machine
		other := pick(w, w.workingBrokers())
		w.halt(other)
		w.start(other)
		w.checkAvailability()
	}
	w.start(m)
}

// allKilled kills all brokers, or all servers, at once. One broker stays down, and the cluster must
// serve without it after the others restart.
func allKilled(w *world, killsStart bool) {
	silent := pick(w, w.brokers())
	killed := pick(w, [][]*machine{w.brokers(), w.machines})
	w.cutPower(silent)
	w.kill(without(killed, silent)...)
	// The silent broker went down together with the others, so it has no acknowledged record that
	// they did not receive.
	w.known.notAhead = []*machine{silent}
	w.pause(w.upTo(2 * sessionTimeout))
	for _, m := range shuffled(w, without(killed, silent)) {
		w.startOne(m, killsStart)
	}
	w.liveWithOutage()
	w.start(silent)
}

// staleReplica makes a broker go silent while the other brokers continue, and then cuts their
// power. After their restart, they must not wait for the silent broker.
func staleReplica(w *world) {
	stale := pick(w, w.brokers())
	w.cutPower(stale)
	w.checkAvailability()
	w.checkApplicationWorks()
	// Each available partition now has an acknowledged record that the stale broker lacks. Sync
	// those records. If the coming power failure lost them, the stale replica could be the most
	// complete one.
	w.syncDisks()
	w.known.notAhead = []*machine{stale}
	w.pause(w.upTo(sessionTimeout))
	others := without(pick(w, [][]*machine{w.brokers(), w.machines}), stale)
	w.cutPower(others...)
	w.pause(w.upTo(2 * sessionTimeout))
	w.start(shuffled(w, others)...)
	w.liveWithOutage()
	w.start(stale)
}

// oneWayLink breaks one direction between a node and all other servers.
func oneWayLink(w *world) {
	m := w.pickVictim()
	links := []oneWay{{}, {inbound: true}, {byConnection: true}}
	// For brokers, blocked incoming connections have their own scenario, unreachableBroker.
	if !m.isBroker() {
		links = append(links, oneWay{inbound: true, byConnection: true})
	}
	w.liveWithLink(m, pick(w, links))
}

// firewall blocks all incoming connections from other servers.
var firewall = oneWay{inbound: true, byConnection: true}

// unreachableBroker puts a broker behind a firewall. Its heartbeats arrive, but nobody can fetch
// from it.
func unreachableBroker(w *world) {
	brokers := w.brokers()
	// Skip the active controller, which has its own scenario, unreachableController.
	if w.onZooKeeper() {
		brokers = without(brokers, w.activeControllers()...)
	}
	w.known.leaderStays = hasTwoBrokers(w)
	w.liveWithLink(pick(w, brokers), firewall)
	w.known.leaderStays = false
}

// unreachableController puts the active controller behind a firewall, through which it still
// reaches ZooKeeper.
func unreachableController(w *world) {
	w.awaitReadiness()
	m := pick(w, w.activeControllers())
	allowFencing := w.forbidFencing(without(w.brokers(), m))
	defer allowFencing()
	w.liveWithLink(m, firewall)
}

func (w *world) liveWithLink(m *machine, link oneWay) {
	w.awaitReadiness()
	link.host = m.host
	w.logf("the network loses %v %v", link, m)
	w.network.setOneWay(link)
	w.isolate(m)
	w.liveWithOutage()
	w.logf("heal the network")
	w.network.setOneWay(oneWay{})
	w.isolate()
}

// crashedLeader kills a leader that has unreplicated records. After its restart, the broker
// truncates those records on a slow disk, while the background check for corruption is reading
// them. They were never committed, so the broker must keep no copy of them.
func crashedLeader(w *world) {
	brokers := shuffled(w, w.brokers())
	m := brokers[0]
	t := w.newTopicWith(1)
	t.replicas = slices.Repeat([][]int32{nodeIDs(brokers)}, 3)
	w.createTopic(t)
	w.write()
	w.logf("cut %v off, and write to it with acks=1", m)
	w.network.setCut(m.host)
	for i := range 5 * len(t.replicas) {
		batch := newBatch(nil, false, make([]byte, 500), "never committed")
		_, _ = w.client.produce(m.brokerAddress(), produceRequest(partitionName{t.name, int32(i % len(t.replicas))}, 1, batch))
	}
	w.kill(m)
	w.network.setCut()
	w.checkAvailability()
	m.settings["log.scrub.interval.ms"] = "1"
	m.settings["log.scrub.io.max.bytes.per.second"] = pick(w, []string{"2000", "1000000"})
	slow := &diskFault{affects: pick(w, []operations{syncs, allCalls}), longest: 100 * time.Millisecond}
	w.start(m)
	heal := w.impairDisk(place{m, pick(w, m.logDirs())}, slow)
	_ = w.within(4*failoverLimit, w.inService) // a slow disk may need longer
	heal()
	w.awaitService()
	w.checkNothingSetAside(t)
}

// missedDeletion deletes a topic while one of its brokers is away. That broker must free the space
// when it returns.
func missedDeletion(w *world) {
	t := w.newTopicWith(len(w.brokers()))
	w.createTopic(t)
	w.write()
	w.age()
	m := pick(w, w.brokers())
	w.halt(m)
	w.deleteTopicVia(t, pick(w, w.workingBrokers()))
	w.liveWithFault()
	if w.oneIn(2) {
		w.halt(without(w.machines, m)...)
	}
	w.startInAnyOrder()
	w.checkDeleted(t)
}
