package nodes

import (
	"fmt"
	"path"
	"slices"
	"time"
)

// losses lists the operator mistakes that destroy data on a node. The cluster must recover from
// them with little or no help.
var losses = []mistake{
	{"removed-segments", hasSeveralBrokers, func(w *world) { removedSegments(w, false) }},
	{"removed-segments-and-killed-start", hasSeveralBrokers, func(w *world) { removedSegments(w, true) }},
	{"removed-all-replicas", always, removedAllReplicas},
	{"unclean-election", hasSeveralBrokers, uncleanElection},
	{"emptied-voter", hasThreeDynamicVoters, emptiedVoter},
}

func hasThreeDynamicVoters(w *world) bool { return hasThreeVoters(w) && w.dynamic }

// removedSegments deletes an old segment file of one replica. The replica must fetch the missing
// records again, and must not be left with duplicates of its other segments on disk.
func removedSegments(w *world, killsStart bool) {
	t := w.newTopicWith(len(w.brokers()))
	t.settings = map[string]string{"segment.ms": "100"}
	w.createTopic(t)
	for range 5 {
		w.write()
		w.pause(150 * time.Millisecond)
	}
	m := pick(w, w.brokers())
	w.stop(m)
	name := partitionName{t.name, 0}
	segments := slices.DeleteFunc(subdirectories(m.disk, m.logOf(name)), func(file string) bool { return path.Ext(file) != ".log" })
	w.erase(m, segments[w.random.IntN(2)])
	w.startOne(m, killsStart)
	w.checkAvailability()
	owed := w.ledger.owed(name)
	w.await("a replica is not repaired", func() error {
		values := map[string]bool{}
		readLog(m.disk, m.logOf(name), 0, values)
		if i := slices.IndexFunc(owed, func(r *ackedRecord) bool { return !values[r.value] }); i >= 0 {
			return fmt.Errorf("%v lacks offset %d of %v", m, owed[i].offset, name)
		}
		return nil
	})
	w.checkNothingSetAside(t)
}

// removedAllReplicas deletes the directories of all replicas of a partition whose topic allows
// unclean elections. The partition must accept writes again without the operator's help.
func removedAllReplicas(w *world) {
	t := w.newTopic()
	t.replicas = t.replicas[:1]
	t.settings = map[string]string{"unclean.leader.election.enable": "true"}
	w.createTopic(t)
	w.write()
	w.age()
	w.halt(w.brokers()...)
	for _, p := range w.directoriesOf(t) {
		w.erase(p.machine, p.dir)
	}
	w.startInAnyOrder()
	w.expectWrites([]partitionName{{t.name, 0}}, w.brokers())
	w.awaitService()
	w.checkRecords()
	// Delete the topic, because with unclean elections any later fault could lose its records.
	w.deleteTopic(t)
}

// uncleanElection leaves only an out-of-sync replica running, for a topic that allows unclean
// elections. That replica must become the leader. When the old leader returns, it saves a copy of
// the records that it truncates. It must delete that copy within the topic's retention time.
func uncleanElection(w *world) {
	pair := shuffled(w, w.brokers())[:2]
	ahead, stale := pair[0], pair[1]
	t := w.newTopicWith(1)
	t.replicas = [][]int32{nodeIDs(pair)}
	t.settings = map[string]string{"unclean.leader.election.enable": "true"}
	w.createTopic(t)
	w.write()
	w.stop(stale)
	w.checkAvailability()
	w.syncDisks()
	w.cutPower(ahead)
	w.ledger.removeTopic(t)
	w.start(stale)
	w.expectWrites([]partitionName{{t.name, 0}}, w.workingBrokers())
	w.start(ahead)
	w.awaitService()
	w.checkSpaceReturns(t)
	w.deleteTopic(t)
}

// emptiedVoter wipes the disks of a voter in a dynamic quorum, and restarts it at once. With
// controller.quorum.auto.join.enable, the node becomes a voter again by itself. Otherwise its
// readiness probe must not allow a rolling restart to continue until the operator has added it as a
// voter.
func emptiedVoter(w *world) {
	m := pick(w, w.controllers())
	w.stop(m)
	w.erase(m, m.allDirs()...)
	lost := w.partitionsWithoutLog()
	const autoJoin = "controller.quorum.auto.join.enable"
	if w.oneIn(2) {
		w.edit(m, func() {
			m.settings[autoJoin] = "true"
			m.setQuorum(true, w.controllers())
		})
	}
	w.start(m)
	if m.settings[autoJoin] == "" {
		for end := time.Now().Add(2 * sessionTimeout); !isDue(end); w.pause(50 * time.Millisecond) {
			if m.ready(true) == nil {
				w.fail("readiness is not true: %v allows a restart, but does not vote", m)
			}
		}
		w.makeVoter(m)
	}
	w.giveUp(lost)
	w.awaitReadiness()
}
