package nodes

import (
	"maps"
	"path"
	"slices"
	"strings"

	"gregor/internal/storage/log/logfile"
)

// shelf is where a machine keeps the disks that are not mounted.
const shelf = "/shelf"

// place is a directory of a machine. Each stands for a disk of its own.
type place struct {
	machine *machine
	dir     string
}

func (p place) String() string { return p.machine.name + ":" + p.dir }

// disksThat returns those directories of all nodes for which match returns true.
func (w *world) disksThat(match func(place) bool) (disks []place) {
	for _, m := range w.nodes() {
		for _, dir := range m.allDirs() {
			if match(place{m, dir}) {
				disks = append(disks, place{m, dir})
			}
		}
	}
	return disks
}

func (w *world) disks() []place { return w.disksThat(func(place) bool { return true }) }

// hasVotersLog reports whether a disk has the metadata log of a controller.
func (p place) hasVotersLog() bool {
	return p.machine.isController() && p.dir == p.machine.metadataDir()
}

// replaceableDisks returns the disks whose loss leaves a majority of the voters intact.
func (w *world) replaceableDisks() []place {
	return w.disksThat(func(p place) bool { return !p.hasVotersLog() || !w.isOnlyVoter(p.machine) })
}

func hasReplaceableDisk(w *world) bool    { return len(w.replaceableDisks()) > 0 }
func hasTwoDisks(w *world) bool           { return len(w.disks()) > 1 }
func hasBrokerWithTwoDisks(w *world) bool { return len(w.brokersWithTwoDisks()) > 0 }

func (w *world) brokersWithTwoDisks() []*machine {
	return w.machinesThat(func(m *machine) bool { return m.isBroker() && len(m.logDirs()) > 1 })
}

// erase removes files or directories of a machine for good. A whole log directory stands for a
// disk, so the operator confirms that it is new if the machine keeps another one.
func (w *world) erase(m *machine, names ...string) {
	w.logf("erase %v at %v", names, m)
	w.noteAltered(m)
	w.destroy(func() {
		for _, name := range names {
			remove(m.disk, name)
		}
	})
	keepsADisk := slices.ContainsFunc(m.allDirs(), func(dir string) bool { return !slices.Contains(names, dir) })
	for _, name := range names {
		if keepsADisk && m.isBroker() && slices.Contains(m.logDirs(), name) {
			writeTree(m.disk, name, tree{logfile.NewDiskFile: {}})
		}
	}
}

// restore replaces a directory by a copy.
func (w *world) restore(p place, backup tree) {
	w.logf("replace %v by a copy", p)
	w.noteAltered(p.machine)
	w.destroy(func() { writeTree(p.machine.disk, p.dir, backup) })
}

// unmount moves a disk to the shelf, and leaves an empty mount point. The returned function mounts
// the disk again, which hides anything written to the mount point.
func (w *world) unmount(p place) (mount func()) {
	onShelf := path.Join(shelf, path.Base(p.dir))
	earlier := w.ledger.allTopics()
	w.logf("unmount %v", p)
	w.noteAltered(p.machine)
	w.destroy(func() {
		move(p.machine.disk, p.dir, onShelf)
		writeTree(p.machine.disk, p.dir, nil)
	})
	return func() {
		w.logf("mount %v again", p)
		// Mounting hides any records that were written to the empty mount point. Tolerate their
		// loss, except for single-replica topics that existed before the unmount. Those had to stay
		// offline until the disk returned.
		excusable := slices.DeleteFunc(w.ledger.allTopics(), func(t *topic) bool {
			return len(t.replicas[0]) == 1 && slices.Contains(earlier, t)
		})
		w.destroyIn(excusable, func() { move(p.machine.disk, onShelf, p.dir) })
	}
}

// replacedDisk replaces one or all disks of a node with empty ones. In some runs, the other brokers
// are stopped first, so that this node was the last one running.
func replacedDisk(w *world) {
	p := pick(w, w.replaceableDisks())
	m := p.machine
	dirs := []string{p.dir}
	if !w.isOnlyVoter(m) && w.oneIn(2) {
		dirs = m.allDirs()
	}
	w.haltWithOthers(m)
	w.erase(m, dirs...)
	lost := w.partitionsWithoutLog()
	if !w.onZooKeeper() && w.oneIn(3) {
		w.format(m, w.clusterID(), nil)
	}
	if w.oneIn(2) {
		w.start(m)
	}
	w.startInAnyOrder()
	if w.dynamic && m.isController() {
		w.makeVoter(m)
	}
	w.giveUp(lost)
}

// unmountedDisk starts a node while one of its disks is not mounted, and mounts it later.
func unmountedDisk(w *world) {
	p := pick(w, w.disks())
	m := p.machine
	// A sole voter cannot distinguish the loss of its only disk from a first start. lostMetadata
	// covers that case.
	foundsCluster := w.isOnlyVoter(m) && len(m.allDirs()) == 1
	w.haltWithOthers(m)
	w.blame(m)
	if foundsCluster {
		w.blame(w.nodes()...)
		m.foreign.Store(true)
	}
	mount := w.unmount(p)
	w.liveWithMistake()
	w.undo(func() {
		mount()
		m.foreign.Store(false)
		w.waitForRefusals()
	}, m)
}

// unreadableDisk starts a broker whose second disk is dead. It must start all the same. Later the
// disk works again.
func unreadableDisk(w *world) {
	m := pick(w, w.brokersWithTwoDisks())
	dir := m.logDirs()[1]
	w.haltWithOthers(m)
	if dir == m.metadataDir() {
		w.blame(m)
	}
	w.logf("%v cannot be read", place{m, dir})
	w.destroy(func() { m.unreadable = dir })
	w.liveWithMistake()
	if dir != m.metadataDir() {
		w.awaitStart(m)
	}
	w.undo(func() {
		w.logf("%v can be read again", place{m, dir})
		m.unreadable = ""
	}, m)
}

// swappedDisks mounts two disks in each other's place, in one machine or in two, and swaps them
// back later.
func swappedDisks(w *world) {
	disks := shuffled(w, w.disks())
	a, b := disks[0], disks[1]
	machines := slices.Compact([]*machine{a.machine, b.machine})
	swap := func() {
		w.logf("swap %v and %v", a, b)
		first, second := readTree(a.machine.disk, a.dir), readTree(b.machine.disk, b.dir)
		writeTree(a.machine.disk, a.dir, second)
		writeTree(b.machine.disk, b.dir, first)
	}
	w.halt(machines...)
	w.blame(machines...)
	swap()
	w.startInAnyOrder()
	// Do not create a topic meanwhile: its logs could end up on a disk that is not in log.dirs.
	w.liveWithFault()
	// Stop cleanly. After a power failure, the check for lost records would not find the swapped
	// logs.
	w.stop(machines...)
	swap()
	w.forgive()
	w.startInAnyOrder()
}

// removedPartition makes one of three mistakes with a replica's directory: it deletes the
// directory, deletes only the segment files, or restores an old backup.
func removedPartition(w *world) {
	t := pick(w, w.ledger.allTopics())
	index := w.random.IntN(len(t.replicas))
	name := partitionName{t.name, int32(index)}
	id := pick(w, t.replicas[index])
	m := w.machinesThat(func(m *machine) bool { return m.id == id })[0]
	backup := readTree(m.disk, m.logOf(name))
	w.write()
	w.haltWithOthers(m)
	dir := m.logOf(name)
	how := w.random.IntN(3)
	switch {
	case dir == "": // a power failure has already removed the directory
	case how == 0:
		w.erase(m, dir)
	case how == 1:
		w.restore(place{m, dir}, backup)
	default:
		maps.DeleteFunc(backup, func(file string, _ []byte) bool { return path.Ext(file) == ".log" })
		w.restore(place{m, dir}, backup)
	}
	w.startInAnyOrder()
	if w.mayHaveServedAlone(t, index, func(other *machine) bool { return other == m }) {
		w.giveUp([]partitionName{name})
	}
}

// logOf returns the directory of a partition, or "" if it is in none of log.dirs.
func (m *machine) logOf(name partitionName) string {
	for _, dir := range m.logDirs() {
		if dir := path.Join(dir, name.String()); exists(m.disk, dir) {
			return dir
		}
	}
	return ""
}

// partitionsWithoutLog returns the partitions whose log directory is missing on all brokers, or may
// be missing on all members of the last ISR.
func (w *world) partitionsWithoutLog() (lost []partitionName) {
	for _, t := range w.ledger.allTopics() {
		for i := range t.replicas {
			name := partitionName{t.name, int32(i)}
			lacksLog := func(m *machine) bool { return m.logOf(name) == "" }
			if countOf(w.brokers(), lacksLog) == len(w.brokers()) || w.mayHaveServedAlone(t, i, lacksLog) {
				lost = append(lost, name)
			}
		}
	}
	return lost
}

// mayHaveServedAlone considers the replicas of a partition that the match function selects. It
// reports whether they may have acknowledged records while the other replicas were out of the ISR.
func (w *world) mayHaveServedAlone(t *topic, index int, match func(*machine) bool) bool {
	replicas := w.machinesThat(func(m *machine) bool { return slices.Contains(t.replicas[index], m.id) })
	return countOf(replicas, match) >= t.minISR && len(without(replicas, w.known.interrupted...)) == 0
}

// removedMetaProperties removes meta.properties from one directory of a node, or from all. The node
// must start all the same.
func removedMetaProperties(w *world) {
	p := pick(w, w.disks())
	dirs := pick(w, [][]string{{p.dir}, p.machine.allDirs()})
	w.haltWithOthers(p.machine)
	for _, dir := range dirs {
		w.erase(p.machine, path.Join(dir, metaProperties))
	}
	w.startInAnyOrder()
}

// restoredNode restores one or all disks of a node from an old backup. In half of the runs, the
// backup is taken while the node is running.
func restoredNode(w *world) {
	p := pick(w, w.replaceableDisks())
	m := p.machine
	if !w.isOnlyVoter(m) && w.oneIn(2) {
		p.dir = dataRoot
	}
	if w.oneIn(2) {
		w.stop(m)
	}
	w.logf("back up %v", p)
	backup := readTree(m.disk, p.dir)
	w.letTimePass()
	w.haltWithOthers(m)
	w.restore(p, backup)
	lost := w.partitionsWithoutLog()
	w.blame(m)
	if m.isController() && (p.dir == dataRoot || p.hasVotersLog()) {
		w.electWithout(m)
	}
	w.startInAnyOrder()
	w.acceptOlderCopy(m)
	w.giveUp(lost)
}

// electWithout lets the other voters elect a leader before a restored voter starts. The restored
// voter has forgotten its votes and acknowledgements, and its disk may not reveal that. Together
// with a lagging voter, it could elect a leader that lacks committed records.
func (w *world) electWithout(restored *machine) {
	w.start(without(w.controllers(), restored)...)
	w.pause(sessionTimeout)
}

// clonableBrokers returns the brokers whose clone would not be a complete cluster by itself.
func (w *world) clonableBrokers() []*machine { return slices.DeleteFunc(w.brokers(), w.isOnlyVoter) }

func hasClonableBroker(w *world) bool { return len(w.clonableBrokers()) > 0 }

// clonedBroker starts a copy of a running broker, with the same id, at another address. The
// original must keep running, and the clone must not serve.
func clonedBroker(w *world) {
	m := pick(w, w.clonableBrokers())
	clone := newMachine("clone", m.id, 50)
	clone.settings = maps.Clone(m.settings)
	clone.settings["listeners"] = strings.ReplaceAll(m.settings["listeners"], m.host, clone.host)
	w.logf("clone %v", m)
	writeTree(clone.disk, dataRoot, readTree(m.disk, dataRoot))
	if w.oneIn(2) {
		w.write()
	}
	w.blame(clone)
	w.start(clone)
	w.liveWithMistake()
	if clone.process.started.Load() {
		w.fail("two nodes with one id: the clone of %v has started", m)
	}
	w.kill(clone)
}
