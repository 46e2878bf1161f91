package nodes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/admin/balance/leave"
	"gregor/internal/admin/balance/plan"
	"gregor/internal/base/clock"
)

// maxBrokers limits the size of the simulated cluster, to keep each run fast.
const maxBrokers = 5

// differences are the ways in which a new broker's settings may differ from the cluster's. An empty
// value removes a setting.
var differences = []map[string]string{
	{"log.retention.ms": "9000"},
	{"log.retention.bytes": "1"},
	{"log.retention.ms": "9000", trashRetentionKey: ""},
	{"log.cleanup.policy": "compact", "log.cleaner.backoff.ms": "1000"}, // all records have one key
	{storeURLKey: ""},
}

// addBroker starts a new broker. Half of the time, it gets settings that differ from the other
// brokers', such as a shorter retention.
func (w *lastCopyWorld) addBroker() {
	if len(w.brokers()) == maxBrokers {
		return
	}
	m := w.addNode("broker")
	if !w.onZooKeeper() {
		m.setQuorum(w.dynamic, w.controllers())
	}
	if w.oneIn(2) {
		maps.Copy(m.settings, pick(w.world, differences))
		maps.DeleteFunc(m.settings, func(_, value string) bool { return value == "" })
		w.differing = append(w.differing, m)
	}
	w.logf("%v has %s", m, describeSettings(m.settings, w.settings))
	w.start(m)
	w.awaitStart(m)
}

// letDifferingBrokersLead moves leadership to the brokers whose settings, such as retention, differ
// from the rest of the cluster. Any later failure could do the same. It must lose no records,
// because gregor placed the replicas on those brokers, not the operator.
func (w *lastCopyWorld) letDifferingBrokersLead() {
	var wait time.Duration
	for _, name := range w.ledger.partitions() {
		replicas := w.replicasOf(name)
		alike := without(replicas, w.differing...)
		if len(alike) < len(replicas) {
			order := nodeIDs(append(without(replicas, alike...), alike...))
			w.await("a replica is not elected", func() error { return unless(w.electFirst(name, order), kerr.ElectionNotNeeded) })
			wait = 2 * sessionTimeout
		}
	}
	w.pause(wait)
}

// balance adds a broker, and runs "gregor balance" concurrently with the simulation's other
// scenarios.
func (w *lastCopyWorld) balance(meanwhile func()) {
	w.addBroker()
	w.runBeside(balanceCommand("gregor balance", plan.Goal{Even: true}), meanwhile)
}

// decommission removes a broker with "gregor decommission", and then discards its disks.
func (w *lastCopyWorld) decommission(meanwhile func()) {
	w.addBroker()
	newest := w.machines[len(w.machines)-1]
	candidates := w.machinesThat(func(m *machine) bool {
		return m.isBroker() && !m.isController() && m != newest && len(without(without(w.brokers(), w.differing...), m)) > 0
	})
	if len(candidates) == 0 {
		w.runBeside(balanceCommand("gregor balance", plan.Goal{Even: true}), meanwhile)
		return
	}
	m := pick(w.world, candidates)
	w.moves.leaving = m
	if w.oneIn(4) {
		w.takeAway(w.anyEnd(), m)
	}
	meanwhile()
	remove := decommissionCommand(fmt.Sprint("gregor decommission --id ", m.id), leave.Task{Nodes: []int32{m.id}, IfPresent: true})
	if w.runBeside(remove, meanwhile) {
		w.takeAway(w.stop, m)
		w.dropFault(m.name)
		w.throwAway(m)
		w.moves.awaitDown(m)
		w.complete(remove)
	} else {
		w.runTool(remove.name+" --cancel", remove.cancel)
	}
	w.moves.leaving = nil
}

// throwAway discards a broker's disks without waiting for "gregor tiered check" to succeed.
//
// If the operator was warned to keep the disks, the simulation tolerates one kind of loss: records
// whose objects the operator had deleted from the bucket, and which are on no other disk. Any other
// loss fails the test.
func (w *lastCopyWorld) throwAway(m *machine) {
	w.takeCensus()
	w.logf("throw %v away", m)
	w.machines = without(w.machines, m)
	w.discarded = append(w.discarded, m.id)
	if strings.Contains(w.history.String(), "Keep the disks until gregor tiered check") {
		h := w.findCopies()
		w.release("the operator has ignored the warning", func(p promise) bool {
			return p.offset < w.census.gaps[partitionID{p.topic.id, p.index}] && !h.has(p)
		})
	}
	w.takeCensus()
}

// runBeside runs a command concurrently with the other scenarios of the simulation, which may
// interrupt it. It then reruns the command until the command succeeds or refuses the task.
func (w *lastCopyWorld) runBeside(c command, meanwhile func()) (succeeded bool) {
	t := w.moves.startCommand(c)
	for range 1 + w.random.IntN(3) {
		meanwhile()
	}
	_ = w.awaitCommand(t) // the next run must complete whatever this one has left
	return w.complete(c)
}

// complete reruns a command until it succeeds. After each failure it ends one injected fault or
// takes one recovery step.
//
// It returns false if the command refuses its task in a healthy cluster. That is allowed only if
// some broker's settings differ from the others', or if a deleted topic is in the trash.
func (w *lastCopyWorld) complete(c command) (succeeded bool) {
	for healthyTries := 0; ; w.pause(2 * sessionTimeout) {
		err := w.awaitCommand(w.moves.startCommand(c))
		if errors.Is(err, errSucceeded) {
			return true
		}
		if w.removeObstacle(err) {
			continue
		}
		w.awaitService()
		healthyTries++
		_, isRefusal := errors.AsType[*plan.Refusal](err)
		if isRefusal && len(w.differing)+len(w.trash) > 0 {
			return false
		}
		if w.dropAddedReplica(err) {
			healthyTries--
		}
		if healthyTries == 3 {
			w.fail("%s fails in a healthy cluster: %v", c.name, err)
		}
	}
}

var adviceOnFactor = regexp.MustCompile(`The partition (\S+) needs .*(gregor balance --replication-factor (\d+) --topic (\w+))`)

// dropAddedReplica handles a command's error that advises lowering a topic's replication factor. It
// follows the advice only if "gregor recover" has added a replica to that topic earlier.
func (w *lastCopyWorld) dropAddedReplica(refusal error) (hasDropped bool) {
	advice := adviceOnFactor.FindStringSubmatch(refusal.Error())
	if advice == nil || !strings.Contains(w.history.String(), "to the replicas of "+advice[1]+", because") {
		return false
	}
	factor, _ := strconv.Atoi(advice[3])
	return w.complete(balanceCommand(advice[2], plan.Goal{Topics: []string{advice[4]}, ReplicationFactor: factor}))
}

func (w *lastCopyWorld) awaitCommand(t *tool) error {
	for deadline := time.Now().Add(commandLimit); clock.Sleep(t.ended, obstaclePatience); {
		if w.removeObstacle(nil) {
			deadline = time.Now().Add(commandLimit)
		} else if isDue(deadline) {
			w.fail("a command does not end")
		}
	}
	w.pause(time.Millisecond)
	return context.Cause(t.ended)
}
