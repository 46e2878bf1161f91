package nodes

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// autoInterval is balance.auto.interval.ms.
	autoInterval = time.Second
	// deadAfter is balance.auto.dead.broker.ms. It is longer than a restart, and longer than most
	// faults.
	deadAfter = 5 * sessionTimeout
	// deleteDelay is how long the old copies of moved replicas occupy space. It is longer than the
	// balancer's pause after relieving a full disk.
	deleteDelay = 13 * autoInterval
)

// automaticBalancing enables the automatic balancer and adds a broker. Then it simulates one random
// event, such as a rolling restart, a dead broker or a full disk.
func automaticBalancing(world *world) {
	w := world.beginMoves()
	w.unregisterFormerBrokers()
	w.turnOn(map[string]string{
		"balance.auto.enable":         "true",
		"balance.auto.interval.ms":    fmt.Sprint(autoInterval.Milliseconds()),
		"balance.auto.dead.broker.ms": fmt.Sprint(deadAfter.Milliseconds()),
		"balance.auto.throttle":       fmt.Sprint(moveThrottle),
	})
	w.withoutMoves("in a settled cluster", func() { w.pause(2 * autoInterval) })
	added := w.addBrokerToFill()
	pick(world, []func(*machine){w.rollingRestart, w.deadBroker, w.deadBroker, w.twoDeadBrokers, w.emptiedBroker, w.fullDisk})(added)
	w.awaitRest()
	w.withoutMoves("in a settled cluster", func() { w.pause(4 * autoInterval) })
	w.setSettings(metadata.BrokerConfig, "", map[string]string{"balance.auto.enable": "false"})
	w.endMoves()
}

// unregisterFormerBrokers removes the broker registration of each controller that once ran as a
// broker by mistake. The automatic balancer treats such a node as a dead broker, and advises
// unregistering it.
func (w *moveWorld) unregisterFormerBrokers() {
	for _, m := range without(w.controllers(), w.brokers()...) {
		w.await("a former broker cannot be unregistered", func() error {
			if w.image().Broker(m.id) == nil {
				return nil
			}
			req := &kmsg.UnregisterBrokerRequest{BrokerID: m.id}
			return errors.Join(fmt.Errorf("%v is still registered", m),
				w.client.exchange(w.brokers()[0].brokerAddress(), req, req.ResponseKind()))
		})
	}
}

// turnOn applies settings either cluster-wide, or only in the properties files of the controllers.
func (w *moveWorld) turnOn(settings map[string]string) {
	if w.onZooKeeper() || w.oneIn(2) {
		w.setSettings(metadata.BrokerConfig, "", settings)
		return
	}
	for _, m := range w.controllers() {
		w.watch.excuse(m, true)
		w.stop(m)
		w.edit(m, func() { maps.Copy(m.settings, settings) })
		w.start(m)
		w.awaitRest()
	}
}

func (w *moveWorld) addBrokerToFill() *machine {
	before := w.watch.begun()
	from := w.history.end()
	m := w.addBroker()
	w.awaitFirstMove(w.failed, before)
	pick(w.world, []func(){w.failServer, w.failServer, w.failPower, func() {}, func() {}})()
	w.awaitShare(m)
	w.checkDecision(from, "fill", fmt.Sprintf("broker %d had no replicas", m.id))
	if by, _ := w.history.find(from, regexp.MustCompile(`automatic balancing begins .*action=replace`)); by != nil {
		// The injected fault kept a broker down for so long that the balancer replaced its
		// replicas. Wait until the balancer has given that broker replicas again.
		w.pause(deadAfter + 4*autoInterval)
		w.awaitRest()
	}
	return m
}

// awaitShare waits until a broker has received its share of replicas, and the balancing run has
// ended.
func (w *moveWorld) awaitShare(m *machine) {
	w.await("a broker is not filled", func() error {
		counts := replicaCounts(w.image())
		total := 0
		for _, count := range counts {
			total += count
		}
		if counts[m.id] < max(1, total/len(w.brokers())-1) {
			return fmt.Errorf("%v has %d of %d replicas", m, counts[m.id], total)
		}
		if w.image().Config(metadata.BrokerConfig, fmt.Sprint(m.id))["balance.auto.state"] != "" {
			return fmt.Errorf("%v still has a balance.auto.state", m)
		}
		return nil
	})
	w.awaitRest()
}

// checkDecision checks that a node has logged an action with its reason.
func (w *moveWorld) checkDecision(from int, action, reason string) {
	by, _ := w.history.find(from, regexp.MustCompile(`automatic balancing begins .*action=`+action+` reason=".*`+reason))
	if by == nil {
		w.fail("a decision is not logged: %s, because %s", action, reason)
	}
}

// rollingRestart restarts some servers, one at a time.
func (w *moveWorld) rollingRestart(*machine) {
	w.withoutMoves("during a rolling restart", func() {
		for _, m := range shuffled(w.world, w.machines)[:min(3, len(w.machines))] {
			w.end(m)
			w.pause(w.upTo(2 * sessionTimeout))
			w.start(m)
			w.awaitService()
		}
	})
}

// deadBroker stops a broker until its replicas are replaced. After its return, the broker must stay
// up for a while before it gets replicas again.
func (w *moveWorld) deadBroker(*machine) {
	m := pick(w.world, w.machinesThat(func(m *machine) bool { return m.isBroker() && !w.isNeededByAll(m) }))
	from := w.history.end()
	had := replicaCounts(w.image())[m.id]
	w.withoutMoves("before its broker counts as dead", func() {
		began := time.Now()
		w.end(m)
		w.pause(deadAfter - time.Since(began) - 100*time.Millisecond)
	})
	w.await("the replicas of a dead broker are not replaced", func() error { return w.isReplaced(m) })
	w.await("a run has left something behind", w.nothingIsLeft)
	left := replicaCounts(w.image())[m.id]
	if left < had {
		w.checkDecision(from, "replace", fmt.Sprintf("broker %d has been down", m.id))
	}
	w.withoutMoves("back to a broker that has just returned", func() {
		w.start(m)
		w.pause(deadAfter - autoInterval)
	})
	if left == 0 {
		w.awaitShare(m)
	} else {
		// The broker has kept some replicas, so the balancer may or may not give it more. Allow
		// time for that.
		w.pause(4 * autoInterval)
	}
}

// isReplaced returns an error if the dead broker is still assigned a partition. It ignores
// partitions with a single replica, which cannot be copied elsewhere.
func (w *moveWorld) isReplaced(m *machine) error {
	for _, name := range w.ledger.partitions() {
		p := w.image().Partition(name.topic, name.index)
		if p.IsReplica(m.id) && len(p.Replicas) > 1 {
			return fmt.Errorf("%v has the replicas %v", name, p.Replicas)
		}
	}
	return nil
}

// twoDeadBrokers keeps two brokers down for longer than balance.auto.dead.broker.ms. The automatic
// balancer must move nothing, although other brokers could take their replicas.
func (w *moveWorld) twoDeadBrokers(first *machine) {
	second := w.addBrokerToFill()
	w.withoutMoves("while two brokers are down", func() {
		w.end(first)
		w.pause(w.upTo(2 * sessionTimeout))
		w.end(second)
		w.pause(deadAfter + 2*sessionTimeout)
	})
	w.start(first, second)
	w.awaitService()
	w.pause(2 * autoInterval)
}

// emptiedBroker manually reassigns all replicas away from a broker. The automatic balancer must
// leave that broker empty, even after all brokers have restarted.
func (w *moveWorld) emptiedBroker(m *machine) {
	for _, name := range w.ledger.partitions() {
		replicas := slices.Clone(w.image().Partition(name.topic, name.index).Replicas)
		i := slices.Index(replicas, m.id)
		if i < 0 {
			continue
		}
		free := w.machinesThat(func(other *machine) bool { return other.isBroker() && !slices.Contains(replicas, other.id) })
		replicas[i] = pick(w.world, free).id
		w.await("the cluster reassigns no partition", func() error { return w.reassignTo(name, replicas) })
	}
	w.awaitRest()
	w.withoutMoves("to a broker that was emptied by hand", func() {
		w.pause(3 * autoInterval)
		w.watch.excuse(m, true)
		w.stop(w.brokers()...)
		w.startInAnyOrder()
		w.awaitService()
		w.pause(2 * autoInterval)
	})
}

// fullDisk lets another program fill most of a broker's disk, or of all disks.
func (w *moveWorld) fullDisk(m *machine) {
	const partitionBytes = diskBytes / 100
	w.setSettings(metadata.BrokerConfig, "", map[string]string{"balance.auto.throttle": fmt.Sprint(partitionBytes)})
	w.setLasting("log.segment.delete.delay.ms", fmt.Sprint(deleteDelay.Milliseconds()))
	w.writeBulk("more", partitionBytes)
	fill := func(m *machine) {
		must(vfs.WriteFile(m.disk, "/other", make([]byte, diskBytes*88/100-m.disk.Used()), vfs.Unsynced))
	}
	from := w.history.end()
	if w.oneIn(3) {
		w.withoutMoves("between full disks", func() {
			for _, m := range w.brokers() {
				fill(m)
			}
			w.pause(deleteDelay + 4*autoInterval)
		})
		if by, _ := w.history.find(from, regexp.MustCompile(`automatic balancing moves nothing .*nearly full`)); by == nil {
			w.fail("the log does not say why full disks stay so")
		}
	} else {
		had := replicaCounts(w.image())[m.id]
		fill(m)
		w.await("a full disk is not relieved", func() error {
			if replicaCounts(w.image())[m.id] >= had {
				return fmt.Errorf("%v still has its %d replicas", m, had)
			}
			return nil
		})
		w.checkDecision(from, "relieve", fmt.Sprintf("of broker %d", m.id))
		w.awaitRest()
		w.withoutMoves("off a disk that still has the old copies", func() { w.pause(deleteDelay - autoInterval) })
	}
	for _, m := range w.brokers() {
		_ = m.disk.Remove("/other") // not every machine has this file
	}
	w.pause(3 * autoInterval) // each broker measures its disks at its own time, so one may still seem full when another has room
}
