package nodes

import (
	"maps"

	"gregor/internal/protocol/ident"
)

// votersToBootstrap replaces controller.quorum.voters by controller.quorum.bootstrap.servers
// without upgrading kraft.version, on one node or on all, and undoes that.
func votersToBootstrap(w *world) {
	machines := pick(w, [][]*machine{w.nodes(), {pick(w, w.controllers())}})
	w.halt(machines...)
	w.blame(machines...)
	var putBack []func()
	for _, m := range machines {
		putBack = append(putBack, w.edit(m, func() { m.setQuorum(true, w.controllers()) }))
	}
	w.liveWithMistake()
	w.undo(func() {
		for _, undo := range putBack {
			undo()
		}
	}, machines...)
}

// wrongVoterList gives one voter a list with only itself, without one other voter, or with the
// addresses of the others mixed up.
func wrongVoterList(w *world) {
	voters := shuffled(w, w.controllers())
	m := voters[0]
	w.tryFile(m, func() {
		switch w.random.IntN(4) {
		case 0:
			m.setQuorum(false, voters[:2])
			w.isolate(voters[2]) // the misconfigured voter, if elected, sends nothing to voters[2]
		case 1:
			m.setQuorum(false, []*machine{
				m, {id: voters[1].id, settings: voters[2].settings}, {id: voters[2].id, settings: voters[1].settings},
			})
		default:
			m.setQuorum(false, voters[:1])
		}
	})
}

// foreignVoter installs one voter anew as a cluster of its own, and restarts healthy nodes beside
// it. They must start. Later the voter gets its disks back.
func foreignVoter(w *world) {
	m := pick(w, w.controllers())
	w.halt(m)
	w.blame(m)
	m.foreign.Store(true)
	var takeBack []func()
	for _, dir := range m.allDirs() {
		takeBack = append(takeBack, w.unmount(place{m, dir}))
	}
	takeBack = append(takeBack, w.edit(m, func() { m.setQuorum(w.dynamic, []*machine{m}) }))
	w.format(m, ident.NewUUID().String(), w.initialVoters([]*machine{m}))
	w.start(m)
	for _, healthy := range shuffled(w, without(w.nodes(), m))[:2] {
		w.stop(healthy)
		w.start(healthy)
		w.awaitStart(healthy)
	}
	w.liveWithMistake()
	w.undo(func() {
		for _, undo := range takeBack {
			undo()
		}
		m.foreign.Store(false)
	}, m)
}

// grownQuorum grows the quorum from one voter to three, by editing all files or by adding voters.
func grownQuorum(w *world) {
	first := w.controllers()[0]
	if !w.dynamic && w.oneIn(2) {
		w.halt(w.nodes()...)
		w.addNode("controller")
		w.addNode("controller")
		w.tellAllTheQuorum(false)
		w.startInAnyOrder()
		return
	}
	if !w.dynamic {
		w.makeQuorumDynamic()
	}
	for range 2 {
		m := w.addNode("controller")
		m.setQuorum(true, w.controllers())
		w.logf("%v has %s", m, describeSettings(m.settings, commonSettings))
		if w.oneIn(2) {
			w.format(m, w.clusterID(), nil)
		}
		w.start(m)
		w.makeVoter(m)
	}
	w.awaitService()
	w.restartFirstVoter(first)
	// The files that name only the first voter are right only while it runs.
	w.tellAllTheQuorum(true)
}

// restartFirstVoter restarts the first voter of a grown quorum with the file from when it was
// alone, and perhaps with empty disks.
func (w *world) restartFirstVoter(m *machine) {
	w.halt(m)
	if m.settings["controller.quorum.voters"] != "" || w.oneIn(2) {
		w.pause(w.upTo(2 * sessionTimeout))
		w.start(m)
		w.awaitService()
		return
	}
	w.erase(m, m.allDirs()...)
	lost := w.partitionsWithoutLog()
	// The node listens only briefly. Its peers dial often enough to reach it once they have noticed
	// that it is gone and its machine refuses connections. A booting machine does that for several
	// seconds.
	w.network.boot(m.host)
	w.pause(sessionTimeout + w.upTo(2*sessionTimeout))
	w.blame(m)
	w.liveWithMistake()
	w.stop(w.nodes()...)
	w.tellAllTheQuorum(true)
	w.forgive()
	w.startInAnyOrder()
	w.makeVoter(m)
	w.giveUp(lost)
}

// tellAllTheQuorum writes the current controllers into the properties of all nodes. Running nodes
// see the change at their next start.
func (w *world) tellAllTheQuorum(bootstrap bool) {
	for _, m := range w.nodes() {
		before := maps.Clone(m.settings)
		m.setQuorum(bootstrap, w.controllers())
		w.logf("edit the file of %v: %s", m, describeSettings(m.settings, before))
	}
}

// movedController restarts a controller at another address. A dynamic quorum of three must learn
// that by itself, so that it can then do without another voter. In other quorums the operator
// changes all files.
func movedController(w *world) {
	voters := shuffled(w, w.controllers())
	m := voters[0]
	bootstrap := m.settings["controller.quorum.voters"] == ""
	if !bootstrap || len(voters) == 1 {
		w.halt(w.nodes()...)
		w.edit(m, func() { m.moveListener(m.controllerAddress()) })
		w.tellAllTheQuorum(bootstrap)
		w.startInAnyOrder()
		return
	}
	w.halt(m)
	w.edit(m, func() { m.moveListener(m.controllerAddress()) })
	w.start(m)
	w.awaitService()
	broker := pick(w, w.brokers())
	stopped := without(voters, m, broker)[0]
	w.halt(stopped)
	t := w.newTopicWith(1)
	t.replicas = [][]int32{{broker.id}}
	w.awaitCreation(t, broker)
	w.tellAllTheQuorum(true)
	w.start(stopped)
}
