package nodes

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/node/format"
	"gregor/internal/protocol/ident"
)

// layout is the shape of a cluster.
type layout struct {
	name      string
	roles     []string // process.roles of each node
	zooKeeper bool
}

const combined = "broker,controller"

var layouts = []layout{
	{name: "single", roles: []string{combined}},
	{name: "combined", roles: []string{combined, combined, combined}},
	{name: "controller-and-broker", roles: []string{"controller", "broker"}},
	{name: "controller-and-brokers", roles: []string{"controller", "broker", "broker", "broker"}},
	{name: "controllers-and-brokers", roles: []string{"controller", "controller", "controller", "broker", "broker"}},
	{name: "zookeeper-and-broker", roles: []string{"broker"}, zooKeeper: true},
	{name: "zookeeper-and-brokers", roles: []string{"broker", "broker", "broker"}, zooKeeper: true},
}

// commonSettings are in every node's properties file. Timeouts are short, because each simulated
// second costs CPU time. The default retention is only one second on purpose: if a broker ever
// applies it instead of the topic's own retention, records are lost and the test fails.
var commonSettings = map[string]string{
	"auto.create.topics.enable":          "false",
	"broker.heartbeat.interval.ms":       "500",
	"broker.session.timeout.ms":          "2000",
	"replica.lag.time.max.ms":            "3000",
	"replica.fetch.wait.max.ms":          "1000",
	"log.dir.hang.timeout.ms":            "2000",
	"log.segment.delete.delay.ms":        "1000",
	"log.index.size.max.bytes":           "1024",
	"log.retention.ms":                   "1000",
	"log.retention.check.interval.ms":    "2000",
	"log.initial.task.delay.ms":          "0",
	"log.message.timestamp.after.max.ms": "9223372036854775807",
}

// variations are groups of settings, each of which is applied to a random third of the clusters.
// They make segment rolls, metadata snapshots and checkpoints happen within a short simulation.
var variations = []map[string]string{
	{"log.roll.ms": "300"},
	{"metadata.log.max.record.bytes.between.snapshots": "1000", "metadata.max.retention.bytes": "1", "metadata.max.retention.ms": "1"},
	{"replica.high.watermark.checkpoint.interval.ms": "700", "log.flush.offset.checkpoint.interval.ms": "900"},
}

// sessionTimeout is broker.session.timeout.ms and zookeeper.session.timeout.ms.
const sessionTimeout = 2 * time.Second

// electionTimeoutMs is controller.quorum.election.timeout.ms in the simulations that require a
// failover within a few broker session timeouts. It is a quarter of the session timeout. With the
// default settings, the ratio is a ninth.
const electionTimeoutMs = "500"

// build makes the machines and their files. It starts nothing.
func (w *world) build(l layout) {
	w.layout = l.name
	w.machines = nil
	w.settings = maps.Clone(commonSettings)
	for _, settings := range variations {
		if w.oneIn(3) {
			maps.Copy(w.settings, settings)
		}
	}
	w.dynamic = !l.zooKeeper && w.oneIn(2)
	if l.zooKeeper {
		zooKeeper := w.newMachine("zk", -1, 100)
		zooKeeper.isZooKeeper = true
		w.machines = append(w.machines, zooKeeper)
	}
	for _, roles := range l.roles {
		w.addNode(roles)
	}
	for _, m := range w.nodes() {
		if !l.zooKeeper {
			m.setQuorum(w.dynamic, w.controllers())
		}
	}
	// Some static quorums are upgraded to kraft.version 1 after their first start. Their properties
	// files still list the static voters.
	w.dynamic = w.dynamic || !l.zooKeeper && w.oneIn(4)
}

// addNode adds a machine with the next node id. The caller must configure its quorum.
func (w *world) addNode(roles string) *machine {
	id := 1
	for _, m := range w.nodes() {
		id = max(id, int(m.id)+1)
	}
	m := w.newMachine(fmt.Sprintf("n%d", id), int32(id), id)
	maps.Copy(m.settings, w.settings)
	m.settings["node.id"] = strconv.Itoa(id)
	if len(w.machines) > 0 && w.onZooKeeper() {
		m.settings["zookeeper.connect"] = w.zooKeeperAddress() + "/kafka"
		m.settings["zookeeper.session.timeout.ms"] = m.settings["broker.session.timeout.ms"]
		m.settings["zookeeper.connection.timeout.ms"] = "600000" // a broker exits if it waits longer for ZooKeeper
	}
	m.setRoles(roles)
	m.settings["log.dirs"] = dataRoot + "/a"
	if m.isBroker() && w.oneIn(2) {
		m.settings["log.dirs"] += "," + dataRoot + "/b"
	}
	if m.isBroker() && m.settings["zookeeper.connect"] == "" && w.oneIn(5) {
		m.settings["metadata.log.dir"] = dataRoot + "/metadata"
	}
	w.machines = append(w.machines, m)
	return m
}

func (w *world) zooKeeperAddress() string {
	return fmt.Sprintf("%s:%d", w.machines[0].host, zooKeeperPort)
}

// setQuorum names the controllers in the node's file: as bootstrap servers, or as static voters.
func (m *machine) setQuorum(bootstrap bool, controllers []*machine) {
	delete(m.settings, "controller.quorum.voters")
	delete(m.settings, "controller.quorum.bootstrap.servers")
	var addresses, voters []string
	for _, c := range controllers {
		addresses = append(addresses, c.controllerAddress())
		voters = append(voters, fmt.Sprintf("%d@%s", c.id, c.controllerAddress()))
	}
	if bootstrap {
		m.settings["controller.quorum.bootstrap.servers"] = strings.Join(addresses, ",")
	} else {
		m.settings["controller.quorum.voters"] = strings.Join(voters, ",")
	}
}

// setUp starts a new cluster, and fills two topics.
func (w *world) setUp() {
	w.startNewCluster()
	w.createTopic(w.newTopicWith(len(w.brokers())))
	w.createTopic(w.newTopic())
	w.write()
	w.age()
}

// startNewCluster starts all servers for the first time, with or without the format step.
func (w *world) startNewCluster() {
	w.logf("LAYOUT %s, dynamic quorum: %v", w.layout, w.dynamic)
	upgrades := w.dynamic && w.nodes()[0].settings["controller.quorum.voters"] != ""
	if upgrades {
		w.dynamic = false
	}
	needsFormat := w.dynamic && len(w.controllers()) > 1
	if needsFormat || !w.onZooKeeper() && w.oneIn(2) {
		clusterID := ident.NewUUID().String()
		voters := w.initialVoters(w.controllers())
		for _, m := range w.nodes() {
			w.format(m, clusterID, voters)
		}
	}
	for _, m := range w.nodes() {
		w.logf("%v has %s", m, describeSettings(m.settings, commonSettings))
	}
	w.start(shuffled(w, w.machines)...)
	w.awaitService()
	if upgrades {
		w.makeQuorumDynamic()
	}
}

// initialVoters returns the argument --initial-controllers of kafka-storage format, or nothing for
// a static quorum.
func (w *world) initialVoters(controllers []*machine) (voters []format.InitialVoter) {
	if !w.dynamic {
		return nil
	}
	for _, c := range controllers {
		voters = append(voters, format.InitialVoter{ID: c.id, Host: c.host, Port: c.controllerPort(), DirectoryID: ident.NewUUID()})
	}
	return voters
}

// format does what kafka-storage format --ignore-formatted does.
func (w *world) format(m *machine, clusterID string, voters []format.InitialVoter) {
	w.logf("format %v for cluster %s", m, clusterID)
	values, err := parseConfig(m.propertiesFile())
	must(err)
	if !m.isController() {
		voters = nil
	}
	for _, dir := range m.allDirs() {
		if !exists(m.disk, dir+"/"+metaProperties) {
			must(format.Directory(m.disk, values, dir, clusterID, m.id, voters, nil))
		}
	}
	syncAll(m.disk)
}

// describeSettings formats the entries of settings that differ from before.
func describeSettings(settings, before map[string]string) string {
	var changes []string
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		if settings[key] != before[key] {
			changes = append(changes, key+"="+settings[key])
		}
	}
	for _, key := range slices.Sorted(maps.Keys(before)) {
		if settings[key] == "" {
			changes = append(changes, "no "+key)
		}
	}
	return strings.Join(changes, " ")
}
