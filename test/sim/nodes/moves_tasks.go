package nodes

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	"gregor/internal/admin/balance/leave"
	"gregor/internal/admin/balance/plan"
)

// balanceByHand adds brokers, and runs gregor balance.
func balanceByHand(world *world) {
	w := world.beginMoves()
	for range 1 + w.random.IntN(2) {
		w.addBroker()
	}
	balance := balanceCommand("gregor balance", plan.Goal{Even: true})
	if w.runDisturbed(balance) {
		w.awaitOthers(nil)
		w.mustSucceed(balance, w.startCommand(balance))
	}
	w.awaitRest()
	w.checkEven()
	w.withoutMoves("in a balanced cluster", func() { w.mustSucceed(balance, w.startCommand(balance)) })
	w.endMoves()
}

// checkEven checks that no broker has two replicas more than another.
func (w *moveWorld) checkEven() {
	counts := replicaCounts(w.image())
	for _, m := range w.brokers() {
		if counts[m.id]+1 < slices.Max(slices.Collect(maps.Values(counts))) {
			w.fail("the cluster is not even: the brokers %v have these numbers of replicas: %v", w.brokers(), counts)
		}
	}
}

// changeReplicationFactor adds a broker, and then raises or lowers a topic's replication factor
// with `gregor balance`.
func changeReplicationFactor(world *world) {
	w := world.beginMoves()
	w.addBroker()
	t := w.bulk
	var factors []int
	for factor := t.minISR; factor <= len(w.brokers()); factor++ {
		if factor != len(t.replicas[0]) {
			factors = append(factors, factor)
		}
	}
	factor := pick(world, factors)
	w.watch.allowFactor(t.name, factor)
	name := fmt.Sprintf("gregor balance --topic %s --replication-factor %d", t.name, factor)
	change := balanceCommand(name, plan.Goal{Topics: []string{t.name}, ReplicationFactor: factor})
	disturbed := w.runDisturbed(change)
	if w.image().Topic(t.name) == nil {
		w.endMoves()
		return
	}
	if disturbed {
		w.awaitOthers(nil)
		w.mustSucceed(change, w.startCommand(change))
	}
	w.endMoves()
	for i, p := range w.image().Topic(t.name).Partitions {
		if len(p.Replicas) != factor {
			w.fail("a replication factor has not changed: %s-%d has the replicas %v, want %d", t.name, i, p.Replicas, factor)
		}
	}
}

// decommissionLogDir empties a directory of a broker that has two, and takes it out of log.dirs
// unless it has the metadata log.
func decommissionLogDir(world *world) {
	w := world.beginMoves()
	m := pick(world, w.machinesThat(func(m *machine) bool { return m.isBroker() && len(m.logDirs()) == 2 }))
	dirs := shuffled(world, m.logDirs())
	name := fmt.Sprintf("gregor decommission --id %d --log-dir %s", m.id, dirs[0])
	remove := decommissionCommand(name, leave.Task{Nodes: []int32{m.id}, LogDir: dirs[0], IfPresent: true})
	if w.runDisturbed(remove) {
		w.awaitOthers(nil)
		w.mustSucceed(remove, w.startCommand(remove))
	}
	for _, name := range w.ledger.partitions() {
		if exists(m.disk, path.Join(dirs[0], name.String())) {
			w.fail("a decommissioned directory has a replica: %v has %v in %s", m, name, dirs[0])
		}
	}
	if !w.onZooKeeper() && m.metadataDir() == dirs[0] {
		w.mustSucceed(remove, w.startTool(name+" --cancel", remove.cancel))
	} else {
		w.end(m)
		w.edit(m, func() { m.settings["log.dirs"] = dirs[1] })
		w.start(m)
		w.awaitService()
		w.mustSucceed(remove, w.startCommand(remove))
	}
	w.endMoves()
}

// decommission adds a broker, and takes any broker out that the quorum can do without. Sometimes
// that broker is dead.
func decommission(world *world) {
	w := world.beginMoves()
	w.addBroker()
	leaving := pick(world, w.machinesThat(func(m *machine) bool {
		mayLeave := !m.isController() || w.dynamic && len(w.controllers()) > 2
		return m.isBroker() && mayLeave
	}))
	w.leaving = leaving
	if replicaCounts(w.image())[leaving.id] == 0 {
		w.moveBulkTo(leaving)
	}
	remove := decommissionCommand(fmt.Sprint("gregor decommission --id ", leaving.id),
		leave.Task{Nodes: []int32{leaving.id}, IfPresent: true})
	if w.oneIn(3) && !w.hasOnlyReplica(leaving) {
		w.end(leaving)
		w.awaitDown(leaving)
	}
	if w.runDisturbed(remove) {
		w.awaitOthers(leaving)
		w.mustSucceed(remove, w.startCommand(remove))
	}
	w.pause(100 * time.Millisecond)
	if count := replicaCounts(w.image())[leaving.id]; count > 0 {
		w.fail("a decommissioned broker has replicas: %v has %d", leaving, count)
	}
	if leaving.isRunning() {
		w.stop(leaving) // the broker has no replicas, so no ISR shrinks
		w.awaitDown(leaving)
		w.mustSucceed(remove, w.startCommand(remove))
	}
	w.machines = without(w.machines, leaving)
	w.endMoves()
	w.checkGone(leaving)
}

// moveBulkTo moves the first replica of each partition of the topic w.bulk to the empty broker m.
func (w *moveWorld) moveBulkTo(m *machine) {
	for i, replicas := range w.bulk.replicas {
		w.await("the cluster reassigns no partition", func() error {
			return w.reassignTo(partitionName{w.bulk.name, int32(i)}, append([]int32{m.id}, replicas[1:]...))
		})
	}
	w.awaitReassignments()
	w.awaitService()
}

func (w *moveWorld) hasOnlyReplica(m *machine) bool {
	for _, name := range w.ledger.partitions() {
		if slices.Equal(w.image().Partition(name.topic, name.index).Replicas, []int32{m.id}) {
			return true
		}
	}
	return false
}

// awaitDown waits until these brokers are fenced or not registered.
func (w *moveWorld) awaitDown(machines ...*machine) {
	w.await("a broker that has ended is not fenced", func() error {
		for _, m := range machines {
			if b := w.image().Broker(m.id); b != nil && !b.Fenced {
				return fmt.Errorf("%v is not", m)
			}
		}
		return nil
	})
}

// awaitOthers waits until all brokers are unfenced, all partitions have a leader, and any manual
// reassignment has ended. These things happen without a command from the operator. If the argument
// is not nil, that broker may stay down.
func (w *moveWorld) awaitOthers(one *machine) {
	w.await("the cluster does not serve", func() error {
		others := without(w.brokers(), one)
		for _, m := range others {
			if b := w.image().Broker(m.id); !m.hasStarted() || b.Fenced {
				return fmt.Errorf("%v is fenced, or has not started", m)
			}
		}
		// A tool may ask any broker, and the news of an unfencing reaches some a little later.
		for _, m := range others {
			v, err := w.client.describe(m.brokerAddress())
			if err != nil {
				return err
			}
			if slices.ContainsFunc(others, func(other *machine) bool { return v.brokers[other.id] == "" }) {
				return fmt.Errorf("%v lists only the brokers %v", m, v.brokers)
			}
		}
		v, err := w.anyView()
		for _, name := range w.ledger.partitions() {
			if err == nil {
				_, _, err = v.leader(name)
			}
		}
		return err
	})
	if w.reassignedByHand {
		w.awaitReassignments()
	}
}

// checkGone checks that a node is neither registered nor a voter.
func (w *moveWorld) checkGone(m *machine) {
	if w.image().Broker(m.id) != nil {
		w.fail("a decommissioned broker is still registered: %v", m)
	}
	if w.onZooKeeper() {
		return
	}
	w.await("a decommissioned node still votes", func() error {
		quorum, err := w.describeQuorum()
		if err == nil && findReplica(quorum.CurrentVoters, m) != nil {
			err = fmt.Errorf("%v does", m)
		}
		return err
	})
}
