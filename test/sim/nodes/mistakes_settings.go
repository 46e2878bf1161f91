package nodes

import (
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

// tryFile restarts a node with a changed properties file, and later restores the old file.
func (w *world) tryFile(m *machine, change func()) {
	w.haltWithOthers(m)
	w.blame(m)
	putBack := w.edit(m, change)
	w.liveWithMistake()
	w.undo(putBack, m)
}

// droppedLogDir removes the second directory from a broker's log.dirs. The operator then either
// restores the setting, or accepts the loss of the partitions in that directory.
func droppedLogDir(w *world) {
	m := pick(w, w.brokersWithTwoDisks())
	dropped := m.logDirs()[1]
	drop := func() { m.settings["log.dirs"] = m.logDirs()[0] }
	if w.oneIn(2) {
		w.tryFile(m, drop)
		return
	}
	w.haltWithOthers(m)
	w.edit(m, drop)
	if dropped != m.metadataDir() {
		w.erase(m, dropped)
	}
	lost := w.partitionsWithoutLog()
	// If the dropped directory holds the metadata log, it was not erased above. Erase only the logs
	// of the partitions whose loss the operator accepts.
	for _, name := range lost {
		if dir := path.Join(dropped, name.String()); exists(m.disk, dir) {
			w.erase(m, dir)
		}
	}
	w.startInAnyOrder()
	w.giveUp(lost)
}

// reorderedLogDirs reverses a broker's log.dirs, or inserts a new disk at the front. The operator
// then either restores the old setting, or sets metadata.log.dir if the node advises that.
func reorderedLogDirs(w *world) {
	m := pick(w, w.brokers())
	dirs := m.logDirs()
	slices.Reverse(dirs)
	addsDisk := len(dirs) == 1
	if addsDisk {
		dirs = slices.Insert(dirs, 0, dirs[0]+"2")
	}
	reorder := func() { m.settings["log.dirs"] = strings.Join(dirs, ",") }
	if !addsDisk && w.oneIn(2) {
		w.tryFile(m, reorder)
		return
	}
	w.haltWithOthers(m)
	w.blame(m)
	w.edit(m, reorder)
	lost := w.partitionsWithoutLog()
	w.startInAnyOrder()
	w.nameMetadataDir(m)
	w.giveUp(lost)
}

// changedNodeID gives a node a new id, or that of another node.
func changedNodeID(w *world) {
	m := pick(w, w.nodes())
	id := int32(9)
	if other := pick(w, w.nodes()); other != m {
		id = other.id
	}
	w.tryFile(m, func() { m.settings["node.id"] = strconv.Itoa(int(id)) })
}

// changedRoles restarts a node with a different process.roles. If a controller becomes broker-only,
// it is configured to use the remaining controllers. If there are none, it uses a new controller
// that belongs to another cluster.
func changedRoles(w *world) {
	m := pick(w, w.nodes())
	roles := pick(w, slices.DeleteFunc([]string{"broker", "controller", combined}, func(roles string) bool { return roles == m.roles() }))
	controllers := w.controllers()
	if roles == "broker" {
		controllers = without(controllers, m)
	}
	if len(controllers) == 0 {
		other := w.startForeignController()
		controllers = []*machine{other}
		defer w.kill(other)
	}
	w.haltWithOthers(m)
	w.blame(m)
	before := maps.Clone(m.settings)
	m.setRoles(roles)
	m.setQuorum(m.settings["controller.quorum.voters"] == "", controllers)
	w.logf("edit the file of %v: %s", m, describeSettings(m.settings, before))
	w.startInAnyOrder()
	w.liveWithFault() // no new topic, because it could get a replica on a broker that is about to vanish
	// Stop cleanly. After a power failure, the simulation checks which records have survived, but
	// it would not find the logs on a node that is not a broker.
	w.stop(m)
	m.settings = before
	w.logf("put the old file of %v back", m)
	w.forgive()
	w.startInAnyOrder()
}

// startForeignController starts the only controller of another cluster.
func (w *world) startForeignController() *machine {
	m := newMachine("other", 60, 60)
	m.foreign.Store(true)
	w.blame(m) // the controller may exit when another cluster's nodes contact it
	m.settings = map[string]string{"node.id": "60", "log.dirs": dataRoot + "/a"}
	m.setRoles("controller")
	m.setQuorum(false, []*machine{m})
	w.start(m)
	return m
}

// movedBroker restarts a broker with another port for its clients.
func movedBroker(w *world) {
	m := pick(w, w.brokers())
	w.haltWithOthers(m)
	w.edit(m, func() { m.moveListener(m.brokerAddress()) })
	w.startInAnyOrder()
}

// wrongChroot restarts a broker with the wrong chroot path in zookeeper.connect. In half of the
// runs, its properties file also sets cluster.id.
func wrongChroot(w *world) {
	m := pick(w, w.brokers())
	w.tryFile(m, func() {
		m.settings["zookeeper.connect"] = w.zooKeeperAddress() + pick(w, []string{"", "/other"})
		if w.oneIn(2) {
			m.settings["cluster.id"] = w.clusterID()
		}
	})
}
