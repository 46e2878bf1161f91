package nodes

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/node/recovery"
	"gregor/internal/protocol/ident"
)

// loseLogs removes the logs of all replicas of a partition. The partition must resume after the
// records in the store.
func (w *lastCopyWorld) loseLogs(meanwhile func()) {
	name, release := w.pickPartition()
	w.askWhatIsCopied(name)
	holders := w.replicasOf(name)
	w.takeAway(w.stop, holders...)
	for _, m := range holders {
		if dir := m.logOf(name); dir != "" {
			w.erase(m, dir)
		}
	}
	release()
	w.bringServersBack()
	meanwhile()
	w.bringServersBack()
	w.pause(sessionTimeout)
	w.recoverLeaderless()
}

// replaceDisk gives a broker an empty disk. It first waits until __consumer_offsets and
// __remote_log_metadata are fully replicated, so that their records survive.
func (w *lastCopyWorld) replaceDisk(meanwhile func()) {
	disks := w.disksThat(func(p place) bool { return p.machine.isBroker() && !p.hasVotersLog() })
	if len(disks) == 0 || w.settings["offsets.topic.replication.factor"] == "1" {
		w.loseLogs(meanwhile)
		return
	}
	p := pick(w.world, disks)
	w.awaitImages("full ISRs of the internal topics", func(image *metadata.Image) bool {
		internal := slices.Concat(image.Topic(ident.RemoteLogTopic).Partitions, image.Topic("__consumer_offsets").Partitions)
		return !slices.ContainsFunc(internal, func(p *metadata.Partition) bool { return len(p.ISR) < len(p.Replicas) })
	})
	w.takeAway(w.anyEnd(), p.machine)
	w.erase(p.machine, p.dir)
	w.discarded = append(w.discarded, p.machine.id)
}

func (w *lastCopyWorld) electionOptions() recovery.ElectionOptions {
	return recovery.ElectionOptions{Bootstrap: shuffled(w.world, w.bootstrap.list()), Ask: w.askBroker}
}

// recoverLeaderless runs gregor recover --bootstrap-server to elect leaders after log files were
// lost. It acts only if all brokers are up, so the elections must not lose any more records.
func (w *lastCopyWorld) recoverLeaderless() (hasElected bool) {
	if !w.census.hadLoss || w.nodesAgree() != nil || slices.ContainsFunc(w.brokers(), w.isFenced) {
		return false
	}
	plan, err := recovery.PrepareElections(w.failed, w.electionOptions())
	if err != nil {
		return false
	}
	w.logf("run gregor recover")
	plan.Print(w.history)
	return plan.Execute(w.failed, w.history) == nil
}

// electStaleReplica stops a replica so that it falls behind. It then kills the other replicas, and
// elects the stale one as leader.
func (w *lastCopyWorld) electStaleReplica(meanwhile func()) {
	name, release := w.pickPartition()
	defer release()
	stale := w.replicasOf(name)[0]
	w.takeAway(w.stop, stale)
	w.live(6 * time.Second)
	if w.oneIn(2) {
		meanwhile()
	}
	w.askWhatIsCopied(name)
	w.takeAway(w.kill, without(w.replicasOf(name), stale)...)
	w.endFault(stale.name)
	w.pause(2 * sessionTimeout)
	if w.oneIn(2) {
		w.await("gregor recover elects no leader", func() error { return w.confirmElection(name) })
		return
	}
	// With this setting the operator accepts the loss of records that any replica lacks, in all
	// partitions of the topic. Records in the store must still survive.
	const key = "unclean.leader.election.enable"
	w.servingBroker()
	h := w.takeCensus()
	w.leaveToStore(h, "unclean elections are allowed", func(p promise) bool {
		lacks := func(id int32) bool { return !h.inLogs[id][p.value] }
		return p.topic == w.topicOf(name) && slices.ContainsFunc(w.replicaIDs(p.topic, p.index), lacks)
	})
	w.alter(metadata.TopicConfig, name.topic, map[string]string{key: "true"})
	w.await("nobody is elected uncleanly", func() error {
		_, _, err := w.currentView().leader(name)
		return err
	})
	w.alter(metadata.TopicConfig, name.topic, map[string]string{key: "false"})
}

// leaveToStore tells the checks to tolerate the loss of the selected records from the brokers'
// disks. Those that are also in the remote store must remain readable for as long as they are
// there.
func (w *lastCopyWorld) leaveToStore(h holdings, why string, isMeant func(promise) bool) {
	for _, p := range w.promises() {
		if isMeant(p) {
			w.census.leftToStore[p.value] = true
		}
	}
	w.release(why, func(p promise) bool { return isMeant(p) && !w.isSafeInStore(h, p) })
}

var (
	announcedLoss       = regexp.MustCompile(`ALL RECORDS|(?:from offset|at the offsets) (\d+) `)
	announcedDivergence = regexp.MustCompile(`written after the last one of broker (\d+),`)
)

// confirmElection elects a leader for a partition with gregor recover. The tool lists the records
// that will be lost. The checks then tolerate the loss of those records, unless they are in the
// remote store.
func (w *lastCopyWorld) confirmElection(name partitionName) error {
	o := w.electionOptions()
	o.Topic = name.topic
	o.Partition = &name.index
	plan, err := recovery.PrepareElections(w.failed, o)
	if err != nil {
		return unless(err, recovery.ErrNotNeeded)
	}
	w.logf("run gregor recover for %v", name)
	plan.Print(w.history)
	first := int64(math.MaxInt64)
	if groups := announcedLoss.FindStringSubmatch(fmt.Sprint(plan.Losses)); groups != nil {
		// If all records are lost, the message contains no offset, and first becomes 0.
		first, _ = strconv.ParseInt(groups[1], 10, 64)
	}
	h := w.takeCensus()
	var later []*ackedRecord
	if groups := announcedDivergence.FindStringSubmatch(fmt.Sprint(plan.Losses)); groups != nil {
		winner, _ := strconv.ParseInt(groups[1], 10, 32)
		later = w.ledger.afterLastOf(name, h.inLogs[int32(winner)], w.localStart(name, int32(winner)))
	}
	w.leaveToStore(h, "the operator confirms the plan", func(p promise) bool {
		return p.topic == w.topicOf(name) && p.index == name.index && (p.offset >= first || slices.Contains(later, p.ackedRecord))
	})
	return plan.Execute(w.failed, w.history)
}

// afterLastOf returns the acknowledged records that are newer than the last record in a replica's
// log. The values argument is the set of record values in that log, and localStart is its first
// local offset.
func (l *ledger) afterLastOf(name partitionName, values map[string]bool, localStart int64) (later []*ackedRecord) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range slices.Backward(l.records[name]) {
		if values[r.value] || r.offset < localStart {
			break
		}
		later = append(later, r)
	}
	return later
}

// loseMetadata gives the only controller, or ZooKeeper, an empty disk. The operator recovers from
// what the brokers have.
func (w *lastCopyWorld) loseMetadata(meanwhile func()) {
	server := w.metadataServers()[0]
	if server.isBroker() {
		w.electStaleReplica(meanwhile)
		return
	}
	w.bringServersBack()
	w.pause(sessionTimeout) // let the latest metadata reach the brokers
	w.syncDisks()
	w.takeAway(w.anyEnd(), w.machines...)
	w.erase(server, dataRoot)
	if server.isZooKeeper {
		w.endFault(server.name)
		w.awaitStart(server)
	}
	m := w.recoveringNode()
	w.runRecover(m, w.exportTo(m))
	w.dynamic = !w.onZooKeeper()
	w.bringServersBack()
}

// awaitImages waits until the metadata image of every serving broker satisfies the given predicate.
func (w *lastCopyWorld) awaitImages(what string, has func(*metadata.Image) bool) {
	w.await("the brokers do not get "+what, func() error {
		err := errors.New("no broker serves")
		for _, m := range w.machinesThat(isServingBroker) {
			if !has(m.process.node.Load().Image()) {
				return fmt.Errorf("%v does not", m)
			}
			err = nil
		}
		return err
	})
}
