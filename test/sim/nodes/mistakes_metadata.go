package nodes

import (
	"path"
	"slices"
	"time"
)

// removedMetadataLog removes the metadata log of one node.
func removedMetadataLog(w *world) {
	m := pick(w, w.nodes())
	w.replaceMetadataLog(m, func(metadataLog place) { w.erase(m, metadataLog.dir) })
}

// restoredMetadataLog replaces the metadata log of one node by an older copy, and leaves its other
// files as they are.
func restoredMetadataLog(w *world) {
	m := pick(w, w.nodes())
	w.logf("back up the metadata log of %v", m)
	backup := readTree(m.disk, path.Join(m.metadataDir(), metadataLogDir))
	w.createTopic(w.newTopic())
	w.letTimePass()
	w.replaceMetadataLog(m, func(metadataLog place) {
		w.restore(metadataLog, backup)
		if m.isController() {
			w.electWithout(m)
		}
	})
}

// replaceMetadataLog restarts a node with a different metadata log. A broker, or one of three
// voters, must fetch the correct log from its peers. A sole voter needs its original log back, or
// gregor recover.
func (w *world) replaceMetadataLog(m *machine, replace func(metadataLog place)) {
	metadataLog := place{m, path.Join(m.metadataDir(), metadataLogDir)}
	w.syncDisks()
	w.haltWithOthers(m)
	right := readTree(m.disk, metadataLog.dir)
	replace(metadataLog)
	if !w.isOnlyVoter(m) {
		w.startInAnyOrder()
		return
	}
	w.blame(m)
	since := w.history.end()
	w.liveWithMistake()
	// A metadata log that is stale by less than a second may go undetected. If the voter has
	// started with it, the log has diverged from the original, so the original cannot be put back.
	if w.oneIn(2) && !m.process.started.Load() {
		w.undo(func() { w.restore(metadataLog, right) }, m)
	} else {
		w.recoverMetadata(m, since)
	}
}

// lostVoters gives two of three voters empty disks, and perhaps formats them. The operator recovers
// from the third.
func lostVoters(w *world) {
	voters := shuffled(w, w.controllers())
	survivor, emptied := voters[0], voters[1:]
	w.halt(pick(w, [][]*machine{emptied, voters, w.machines})...)
	formats := w.oneIn(2)
	initialVoters := w.initialVoters(voters)
	for _, m := range emptied {
		w.erase(m, m.allDirs()...)
		if formats {
			w.format(m, w.clusterID(), initialVoters)
		}
	}
	lost := w.partitionsWithoutLog()
	w.forgetMetadataLeaders()
	w.blame(w.nodes()...)
	since := w.history.end()
	if w.oneIn(2) {
		w.start(emptied...)
		w.pause(w.upTo(2 * sessionTimeout))
		// Two reformatted voters elect a leader at each restart. That raises their epoch, possibly
		// above the epoch of the intact voter.
		for range w.random.IntN(4) {
			w.stop(emptied...)
			w.start(emptied...)
			w.pause(w.upTo(time.Second))
		}
	}
	w.startInAnyOrder()
	// Create no topic here. Two freshly formatted voters are a majority and believe that they are a
	// new cluster. The recovery discards their metadata, so the topic would be lost.
	w.liveWithFault()
	w.recoverMetadata(survivor, since)
	w.giveUp(lost)
}

// lostMetadata gives the only controller, or ZooKeeper, an empty disk. The operator recovers from
// what the brokers have.
func lostMetadata(w *world) {
	server := w.metadataServers()[0]
	w.syncDisks()
	w.halt(w.machines...)
	w.erase(server, dataRoot)
	if w.oneIn(3) {
		w.eraseBrokersMetadata()
	}
	w.blame(w.nodes()...)
	// A KRaft controller with an empty disk starts a new cluster, which the clients must avoid.
	server.foreign.Store(!server.isZooKeeper)
	since := w.history.end()
	w.liveWithMistake()
	w.recoverMetadata(w.recoveringNode(), since)
}

// eraseBrokersMetadata removes the copies of the metadata that the brokers have.
func (w *world) eraseBrokersMetadata() {
	for _, m := range w.brokers() {
		names := []string{path.Join(m.metadataDir(), metadataLogDir)}
		if w.onZooKeeper() {
			names = nil
			for _, dir := range m.logDirs() {
				names = append(names, path.Join(dir, "gregor-metadata.checkpoint"))
			}
		}
		w.erase(m, names...)
	}
}

// recoveringNode returns a node on which gregor recover can rebuild the metadata.
func (w *world) recoveringNode() *machine {
	if w.onZooKeeper() {
		return pick(w, w.brokers())
	}
	return pick(w, w.controllers())
}

// restoredMetadata restores all controllers, or ZooKeeper, from an old backup. Sometimes it also
// deletes the brokers' copies of the metadata. The operator then either puts the newer data back,
// or runs `gregor recover`.
func restoredMetadata(w *world) {
	servers := w.metadataServers()
	w.stop(w.brokers()...)
	w.stop(servers...)
	backups := w.backUp(servers)
	w.letTimePass()
	w.syncDisks()
	w.halt(w.machines...)
	newer := w.backUp(servers)
	w.restoreAll(servers, backups)
	if w.oneIn(3) {
		w.eraseBrokersMetadata()
	}
	w.blame(w.brokers()...)
	since := w.history.end()
	w.liveWithMistake()
	hasServed := slices.ContainsFunc(w.brokers(), func(m *machine) bool { return m.process.started.Load() })
	// In ZooKeeper mode, a broker starts on the old backup if the backup lacks only epoch changes.
	// The cluster has then moved on, so the data saved in the newer variable must not be put back.
	if w.oneIn(2) && !(hasServed && w.onZooKeeper()) {
		w.halt(w.serversAndWaitingBrokers()...)
		w.restoreAll(servers, newer)
		w.waitForRefusals()
		lost := w.partitionsWithoutLog()
		w.forgive()
		w.startInAnyOrder()
		w.restartBrokersIfAdvised(since)
		w.giveUp(lost)
	} else {
		w.recoverMetadata(w.recoveringNode(), since)
	}
}

// serversAndWaitingBrokers returns the machines that must restart when the correct metadata is
// back. Brokers must notice the change without a restart, except on ZooKeeper, whose sessions do
// not survive a restore.
func (w *world) serversAndWaitingBrokers() []*machine {
	if w.onZooKeeper() {
		return w.machines
	}
	return w.controllers()
}

func (w *world) backUp(machines []*machine) (backups []tree) {
	w.logf("back up %v", machines)
	for _, m := range machines {
		backups = append(backups, readTree(m.disk, dataRoot))
	}
	return backups
}

func (w *world) restoreAll(machines []*machine, backups []tree) {
	for i, m := range machines {
		w.restore(place{m, dataRoot}, backups[i])
	}
	w.forgetMetadataLeaders()
}
