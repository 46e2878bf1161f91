package nodes

import (
	"slices"
	"time"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/storage/objstore/storetest"
)

// In these scenarios the remote store counts as a replica. A record that was copied to it must stay
// readable, whatever happens to the brokers' disks.

// latestTieredOffset is the timestamp with which ListOffsets asks for the last copied record.
const latestTieredOffset = -5

// keepCopied calls the loss function, which destroys local data and so excuses the cluster from
// serving it. Records that the leaders had already copied to the remote store are not excused: they
// must stay readable.
func (w *tierWorld) keepCopied(names []partitionName, loss func()) {
	var copied []*ackedRecord
	for _, name := range names {
		last := w.awaitOffset(name, latestTieredOffset)
		copied = append(copied, slices.DeleteFunc(w.ledger.owed(name), func(r *ackedRecord) bool { return r.offset > last })...)
	}
	loss()
	w.ledger.mu.Lock()
	defer w.ledger.mu.Unlock()
	for _, r := range copied {
		r.destroyed = false
	}
}

// losePartition removes the logs of all replicas of a partition. The operator accepts the loss with
// gregor recover.
func (w *tierWorld) losePartition() {
	holders := shuffled(w.world, w.brokers())[:min(len(w.brokers()), 1+w.random.IntN(2))]
	t := w.newTieredTopic()
	t.replicas = [][]int32{nodeIDs(holders)}
	t.minISR = 1
	name := partitionName{t.name, 0}
	w.createTieredTopic(t)
	w.fill()
	w.live(6 * time.Second)
	w.keepCopied([]partitionName{name}, func() {
		w.stop(holders...)
		for _, m := range holders {
			w.erase(m, m.logOf(name))
		}
	})
	w.startInAnyOrder()
	w.disturbComparison(holders, func() {
		w.await("gregor recover elects no leader", func() error { return w.runElection(name) })
	})
	w.checkCluster()
	// Delete the topic, because the other fault scenarios expect topics with more replicas.
	w.deleteTieredTopic(t)
}

// disturbComparison calls the elect function. Half of the time, it keeps the new leader from
// comparing its log with the remote store: the store is down during the election, and the
// candidates are restarted afterwards.
func (w *tierWorld) disturbComparison(candidates []*machine, elect func()) {
	if w.oneIn(2) {
		elect()
		return
	}
	w.failStore("is down", everyRequest(storetest.Fault{Err: storetest.ErrDown}))
	elect()
	w.live(4 * sessionTimeout)
	if w.oneIn(2) {
		w.failStore("works again", nil)
		w.pause(w.upTo(3 * time.Second))
	}
	pick(w.world, []func(...*machine){w.stop, w.kill, w.cutPower})(candidates...)
	for _, m := range candidates {
		w.start(m)
	}
	w.live(2 * sessionTimeout)
	w.failStore("works again", nil)
}

// electUncleanly elects a replica that lacks records which the old leader has uploaded to the
// remote store. The new leader must continue at the offset after those records.
//
// There is one exception: the store is down, and the operator has chosen not to wait for it. The
// new leader then reuses offsets, so the store ends up with two different records for some of them.
func (w *tierWorld) electUncleanly() {
	if w.brokers()[0].isController() {
		return // two of three voters would be down
	}
	brokers := shuffled(w.world, w.brokers())
	leader := brokers[0]
	follower := brokers[1]
	t := w.newTieredTopic()
	t.replicas = [][]int32{{leader.id, follower.id}}
	t.minISR = 1
	t.settings["unclean.leader.election.enable"] = "true"
	isImpatient := w.oneIn(3)
	if isImpatient {
		t.settings[config.RecoveryTimeoutKey] = "0"
	}
	name := partitionName{t.name, 0}
	w.createTieredTopic(t)
	if !w.oneIn(4) {
		w.fill()
		w.pause(w.upTo(3 * time.Second))
	}
	w.stop(follower)
	kept := map[string]bool{}
	dir := follower.logOf(name)
	first := w.firstOffset(follower.disk, dir)
	readLog(follower.disk, dir, first, kept)
	for range 3 {
		w.live(3 * time.Second)
	}
	loseLeader := func() {
		w.kill(leader)
		w.ledger.giveUp(name, func(r *ackedRecord) bool { return r.offset >= first && !kept[r.value] })
	}
	if isImpatient {
		w.failStore("is down", everyRequest(storetest.Fault{Err: storetest.ErrDown}))
		loseLeader()
		w.start(follower)
	} else {
		w.keepCopied([]partitionName{name}, loseLeader)
		w.disturbComparison([]*machine{follower}, func() { w.start(follower) })
	}
	w.await("nobody is elected uncleanly", func() error {
		v, err := w.anyView()
		if err != nil {
			return err
		}
		return w.producer.write(v, name)
	})
	w.failStore("works again", nil)
	for range 1 + w.random.IntN(4) {
		w.live(2 * time.Second)
	}
	w.start(leader)
	w.awaitService()
	w.setSettings(metadata.TopicConfig, t.name, map[string]string{
		"unclean.leader.election.enable": "false", config.RecoveryTimeoutKey: "-1",
	})
	w.checkCluster()
	// Stop the uncleanly elected replica, so that the old leader must serve the records written
	// since that election.
	w.stop(follower)
	w.checkTieredRecords(name)
}
