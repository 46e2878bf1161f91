package nodes

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing/synctest"
	"time"

	"gregor/internal/base/clock"

	"github.com/twmb/franz-go/pkg/kerr"
)

// start starts those of the given servers that are not running, without pauses between them.
// Occasionally it kills a server during startup and starts it again.
func (w *world) start(machines ...*machine) {
	for _, m := range machines {
		if !m.isRunning() {
			w.startOne(m, w.oneIn(20))
		}
	}
}

func (w *world) startOne(m *machine, killsFirstTry bool) {
	if killsFirstTry {
		w.startToBeKilled(m)
		w.kill(m)
	}
	w.logf("start %v", m)
	w.launch(m)
	w.pause(w.upTo(5 * time.Millisecond))
}

// startToBeKilled starts a server that is killed between two changes of its disk. It returns after
// the kill, or after a timeout.
func (w *world) startToBeKilled(m *machine) {
	w.logf("start %v, to be killed soon", m)
	w.launchUntil(m, 1+w.random.Int64N(100))
	clock.Sleep(m.process.killed, time.Second)
}

// startInAnyOrder starts all servers that do not run, at once or with pauses between them.
func (w *world) startInAnyOrder() {
	longestPause := pick(w, []time.Duration{time.Millisecond, 300 * time.Millisecond, 2 * time.Second})
	for _, m := range shuffled(w, w.machines) {
		pause := w.upTo(longestPause)
		if !m.isRunning() {
			w.start(m)
			w.pause(pause)
		}
	}
}

// terminate sends SIGTERM to servers.
func (w *world) terminate(machines ...*machine) {
	w.logf("stop %v", machines)
	w.interrupt(machines...)
	for _, m := range machines {
		if m.isRunning() {
			m.process.stopping = true
			m.process.terminate()
		}
	}
}

// stop sends SIGTERM to servers, and waits until they have ended.
func (w *world) stop(machines ...*machine) {
	w.terminate(machines...)
	for _, m := range machines {
		if m.isRunning() && clock.Sleep(m.process.killed, 2*stopLimit) {
			w.fail("%v does not stop", m)
		}
	}
}

// kill sends SIGKILL to servers.
func (w *world) kill(machines ...*machine) {
	w.logf("kill %v", machines)
	w.interrupt(machines...)
	synctest.Wait()
	for _, m := range machines {
		if m.process != nil {
			m.process.end(false)
		}
	}
}

// cutPower takes the power from machines until their next start. Their disks lose some of what was
// not synced.
func (w *world) cutPower(machines ...*machine) {
	w.logf("the power fails at %v", machines)
	w.interrupt(machines...)
	w.known.powerLost = append(w.known.powerLost, machines...)
	w.destroy(func() {
		for _, m := range machines {
			if m.process != nil {
				m.process.end(true)
			}
			// Use a separate random source, so that the disk's contents do not affect the
			// operator's later choices.
			m.disk = m.disk.CrashSectors(rand.New(rand.NewPCG(w.random.Uint64(), 0)))
			m.disk.SetLimit(diskBytes)
		}
	})
}

// halt ends servers in a randomly chosen way.
func (w *world) halt(machines ...*machine) {
	switch w.random.IntN(6) {
	case 0:
		w.kill(machines...)
	case 1:
		w.cutPower(machines...)
	case 2:
		w.stop(machines...)
	default:
		w.haltOneByOne(shuffled(w, machines))
	}
}

// haltOneByOne stops the given machines in order, brokers first. Most shut down cleanly, and some
// are killed. Sometimes a client writes between the shutdowns of two brokers.
func (w *world) haltOneByOne(machines []*machine) {
	brokers := slices.DeleteFunc(slices.Clone(machines), func(m *machine) bool { return !m.isBroker() })
	for i, m := range slices.Concat(brokers, without(machines, brokers...)) {
		if i > 0 && m.isBroker() && w.oneIn(2) {
			w.tryToWrite()
		}
		if w.oneIn(6) {
			w.kill(m)
		} else {
			w.stop(m)
		}
	}
}

// haltWithOthers stops or kills a server. In half of the calls, it does the same to all brokers or
// to all servers.
func (w *world) haltWithOthers(m *machine) {
	others := pick(w, [][]*machine{nil, nil, w.brokers(), w.machines})
	if len(others) > 0 && w.oneIn(2) {
		w.haltOneByOne(append(shuffled(w, without(others, m)), m))
	} else {
		w.halt(append(without(others, m), m)...)
	}
}

// blame marks nodes as affected by an operator's mistake. Until forgive is called, the test does
// not fail if they exit or refuse to start.
func (w *world) blame(machines ...*machine) {
	for _, m := range machines {
		m.suspect.Store(true)
	}
}

// forgive is called once all of the operator's mistakes are undone. From then on, the test fails if
// any node exits or refuses to start. It reverses the effect of blame.
func (w *world) forgive() {
	for _, m := range w.machines {
		m.suspect.Store(false)
	}
}

// edit changes a node's properties file, and returns a function that restores the old file.
func (w *world) edit(m *machine, change func()) (undo func()) {
	before := maps.Clone(m.settings)
	w.destroy(change)
	if m.settings["log.dirs"] != before["log.dirs"] {
		w.noteAltered(m)
	}
	w.logf("edit the file of %v: %s", m, describeSettings(m.settings, before))
	return func() {
		w.logf("put the old file of %v back", m)
		w.destroy(func() { m.settings = before })
	}
}

// liveWithMistake starts all servers while an operator's mistake is still in effect, and lets
// clients use the nodes that come up.
func (w *world) liveWithMistake() {
	w.startInAnyOrder()
	w.perhapsCheckAvailability()
	w.pause(pick(w, []time.Duration{300 * time.Millisecond, time.Second, 4 * time.Second}))
	if w.oneIn(3) {
		w.tryToCreateTopic()
	}
	w.tryToWrite()
}

// undo stops the given servers, calls takeBack to revert the operator's mistake, and starts all
// servers.
//
// A power failure may meanwhile have erased the directory of a new partition. Its broker cannot
// distinguish that from a missing disk, so undo has the operator accept the loss of such
// partitions.
func (w *world) undo(takeBack func(), machines ...*machine) {
	w.halt(machines...)
	takeBack()
	lost := w.partitionsWithoutLog()
	w.forgive()
	w.startInAnyOrder()
	w.giveUp(lost)
}

// awaitService waits until the cluster serves without any further step of the operator.
func (w *world) awaitService() {
	w.await("the cluster does not serve", w.inService)
	w.known = knowledge{voters: w.metadataServers()}
}

func (w *world) awaitStart(m *machine) {
	w.await("a node does not start", func() error {
		if !m.hasStarted() {
			return fmt.Errorf("%v has not started", m)
		}
		return nil
	})
}

// waitForRefusals waits for responses in flight that may still make a node exit. Call it before
// forgive, after which an exit fails the test.
func (w *world) waitForRefusals() { w.pause(time.Second) }

// anyView returns the metadata of the first broker that answers.
func (w *world) anyView() (v view, err error) {
	err = errors.New("no broker serves")
	for _, addr := range w.bootstrap.list() {
		if v, err = w.client.describe(addr); err == nil {
			break
		}
	}
	return v, err
}

// write writes a record to each partition.
func (w *world) write() {
	w.await("the cluster accepts no records", func() error {
		v, err := w.anyView()
		if err != nil {
			return err
		}
		return w.producer.writeToAll(v)
	})
}

// tryToWrite writes a record to each partition that accepts one.
func (w *world) tryToWrite() {
	if v, err := w.anyView(); err == nil {
		_ = w.producer.writeToAll(v) // a failure is fine: only acknowledged records are checked
	}
}

// newTopic returns a topic with a random shape, without creating it.
func (w *world) newTopic() *topic { return w.newTopicWith(1 + w.random.IntN(len(w.brokers()))) }

func (w *world) newTopicWith(replicationFactor int) *topic {
	w.topicCount++
	t := &topic{name: fmt.Sprintf("t%d", w.topicCount), minISR: 1 + w.random.IntN(min(2, replicationFactor))}
	for range 1 + w.random.IntN(2) {
		var replicas []int32
		for _, m := range shuffled(w, w.brokers())[:replicationFactor] {
			replicas = append(replicas, m.id)
		}
		t.replicas = append(t.replicas, replicas)
	}
	return t
}

// createTopic creates a topic, and waits until all brokers know it.
func (w *world) createTopic(t *topic) {
	w.awaitCreation(t, pick(w, w.brokers()))
	w.awaitService()
}

func (w *world) awaitCreation(t *topic, via *machine) {
	w.await("the cluster creates no topic", func() error {
		err := w.createTopicAt(via.brokerAddress(), t)
		// An earlier attempt may have created the topic, although its response was lost. Then retry
		// with a new name.
		if errors.Is(err, kerr.TopicAlreadyExists) {
			t.name += "x"
		}
		return err
	})
}

// tryToCreateTopic sends a CreateTopics request to a random available broker, and ignores a
// failure.
func (w *world) tryToCreateTopic() {
	t := w.newTopic()
	choice := w.random.Uint32()
	if servers := w.bootstrap.list(); len(servers) > 0 {
		// A failure is fine, because the checks cover only topics whose creation was acknowledged.
		_ = w.createTopicAt(servers[choice%uint32(len(servers))], t)
	}
}

func (w *world) createTopicAt(addr string, t *topic) (err error) {
	if t.id, err = w.client.createTopic(addr, t); err != nil {
		return err
	}
	w.logf("%s has created topic %s with the replicas %v and min.insync.replicas=%d", addr, t.name, t.replicas, t.minISR)
	w.ledger.addTopic(t)
	return nil
}

// deleteTopic deletes a topic through a random broker.
func (w *world) deleteTopic(t *topic) { w.deleteTopicVia(t, pick(w, w.brokers())) }

func (w *world) deleteTopicVia(t *topic, via *machine) {
	w.logf("delete topic %s", t.name)
	w.ledger.removeTopic(t)
	w.await("the cluster deletes no topic", func() error {
		err := w.client.deleteTopic(via.brokerAddress(), t.name)
		// An earlier attempt may have deleted the topic, although its response was lost.
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			return nil
		}
		return err
	})
}

// letTimePass simulates normal operation between a backup and its restore: new records, and perhaps
// a new topic and restarts.
func (w *world) letTimePass() {
	w.startInAnyOrder()
	w.awaitService()
	if !w.oneIn(3) {
		w.createTopic(w.newTopic())
	}
	if w.oneIn(2) {
		w.halt(pick(w, w.brokers()))
		w.startInAnyOrder()
		w.awaitService()
	}
	w.write()
	w.age()
}

// age usually lets enough time pass for the operating system to flush its cache, and for the nodes'
// background work to run.
func (w *world) age() {
	if w.oneIn(4) {
		return
	}
	w.pause(w.upTo(2 * time.Second))
	w.syncDisks()
}

// syncDisks flushes all disks, as operating systems do within half a minute. Mistakes that destroy
// all copies of the metadata call it first, because no tool could recover a new topic whose
// directories were also lost in a power failure.
func (w *world) syncDisks() {
	w.logf("all disks are synced")
	for _, m := range w.machines {
		syncAll(m.disk)
	}
}
