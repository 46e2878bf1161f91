package nodes

import (
	"fmt"
	"slices"
	"time"
)

// faultsOnly is the scenario without operator mistakes. Servers stop, crash, lose their network or
// stall at random moments.
func faultsOnly(w *world) {
	for range 1 + w.random.IntN(3) {
		some := shuffled(w, w.machines)[:1+w.random.IntN(len(w.machines))]
		switch w.random.IntN(4) {
		case 0:
			w.halt(some...)
			w.liveWithFault()
		case 1:
			w.cutOff(some)
		case 2:
			w.stall(some[0])
		case 3:
			w.killDuringStart(some[0])
		}
		w.startInAnyOrder()
	}
}

func (w *world) liveWithFault() {
	w.perhapsCheckAvailability()
	w.pause(w.upTo(3 * sessionTimeout))
	w.tryToWrite()
}

func (w *world) cutOff(machines []*machine) {
	w.logf("cut %v off from the other servers", machines)
	var hosts []string
	for _, m := range machines {
		hosts = append(hosts, m.host)
	}
	w.network.setCut(hosts...)
	if w.known.hasMajority(func(m *machine) bool { return slices.Contains(machines, m) }) {
		machines = without(w.machines, machines...)
	}
	w.isolate(machines...)
	w.liveWithFault()
	w.logf("heal the network")
	w.network.setCut()
	w.isolate()
}

// stall makes a server look paused to its peers. Its own timers keep running, because a goroutine
// cannot be paused from outside.
func (w *world) stall(m *machine) {
	w.logf("stall the connections of %v", m)
	w.network.setStalled(m.host, true)
	w.isolate(m)
	w.liveWithFault()
	w.logf("resume the connections of %v", m)
	w.network.setStalled(m.host, false)
	w.isolate()
}

// killDuringStart restarts a server, and interrupts its startup between two disk writes. The
// interruption is a kill or a power failure, with equal probability.
func (w *world) killDuringStart(m *machine) {
	w.halt(m)
	w.startToBeKilled(m)
	if w.oneIn(2) {
		w.kill(m)
	} else {
		w.cutPower(m)
	}
}

// earlyStart starts one broker long before all other servers.
func earlyStart(w *world) {
	w.halt(w.machines...)
	w.start(pick(w, w.brokers()))
	w.pause(3*time.Second + w.upTo(5*time.Second))
	w.startInAnyOrder()
}

// clockStep makes the wall clocks jump by hours. A jump must not get a healthy broker fenced, and
// must not prevent the fencing of a dead one.
func clockStep(w *world) {
	before := w.leaderEpochs()
	w.stepClocks()
	w.pause(sessionTimeout + time.Second)
	if after := w.leaderEpochs(); after != before {
		w.fail("a step of the clock has changed leaders: the leader epochs were %s, and are %s", before, after)
	}
	if len(w.brokers()) > 1 {
		silent := pick(w, w.brokers())
		w.cutPower(silent)
		w.stepClocks()
		w.await("a step of the clock keeps a silent broker alive", func() error {
			v, err := w.anyView()
			if err == nil && v.brokers[silent.id] != "" {
				err = fmt.Errorf("broker %d is not fenced", silent.id)
			}
			return err
		})
	}
	w.halt(pick(w, w.machines))
	if w.oneIn(2) {
		w.stepClocks()
	}
	w.startInAnyOrder()
}

func (w *world) stepClocks() {
	for _, m := range shuffled(w, w.machines)[:1+w.random.IntN(len(w.machines))] {
		step := w.upTo(48*time.Hour) - 24*time.Hour
		w.logf("step the clock of %v by %v", m, step.Round(time.Second))
		m.clockOffset.Add(int64(step))
	}
}

func (w *world) leaderEpochs() (epochs string) {
	w.await("the cluster does not serve", func() error {
		v, err := w.anyView()
		epochs = ""
		for _, name := range w.ledger.partitions() {
			epochs += fmt.Sprintf("[%v %d]", name, v.partitions[name].LeaderEpoch)
		}
		return err
	})
	return epochs
}

// fewDescriptors lowers a broker's file descriptor limit, and meanwhile creates and deletes a
// topic. After the limit is lifted, a new topic with the same name must work, with or without a
// restart.
func fewDescriptors(w *world) {
	m := pick(w, w.brokers())
	disk := m.process.disk
	spare := w.random.Int64N(4)
	w.logf("leave %v only %d more file descriptors", m, spare)
	w.blame(m) // the node exits if it cannot write its metadata log
	disk.openLimit.Store(disk.open.Load() + spare)
	t := w.newTopicWith(len(w.brokers()))
	t.replicas = slices.Repeat(t.replicas, 3)
	for range 1 + w.random.IntN(2) {
		pause := w.upTo(time.Second)
		// These topics are not registered for the simulation's checks. They get no records, and
		// their deletion may fail if the broker exits.
		_, err := w.client.createTopic(m.brokerAddress(), t)
		w.logf("create topic %s: %v", t.name, err)
		w.pause(pause)
		w.logf("delete topic %s: %v", t.name, w.client.deleteTopic(m.brokerAddress(), t.name))
	}
	w.pause(w.upTo(time.Second))
	w.logf("give %v enough file descriptors", m)
	disk.openLimit.Store(0)
	w.pause(100 * time.Millisecond)
	if w.oneIn(2) || m.process.exiting.Load() {
		w.halt(m)
	}
	w.forgive()
	w.start(m)
	w.awaitService()
	w.deleteTopic(t)
	w.createTopic(t)
}
