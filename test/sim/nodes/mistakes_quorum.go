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

// foreignVoter reformats one voter as a separate one-node cluster. It then restarts healthy nodes,
// which must start although that voter is running. Finally the voter gets its original disks back.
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
	// Some properties files still list only the first voter, which works only while that voter
	// runs. Make them list all voters.
	w.tellAllTheQuorum(true)
}

// restartFirstVoter restarts the original voter of a quorum that has since grown. The voter still
// has its properties file from when it was the only one. Sometimes its disks are wiped too.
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
	// With empty disks, the node learns that the cluster exists only if a peer connects during a
	// short wait at its start. Peers redial fast enough for that only while their connections are
	// refused. So let the machine refuse connections for several seconds first, as a booting
	// machine does.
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

// movedController restarts a controller at a new address. A dynamic quorum of three must learn the
// address by itself. To prove that it has, the scenario stops another voter and creates a topic.
// For other quorums, the operator updates the properties of all nodes.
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
