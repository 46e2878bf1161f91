package nodes

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

const (
	// failoverLimit is how long a partition may refuse records although it has all that it needs.
	failoverLimit = 3 * sessionTimeout
	// probeInterval is the time between two writes that try whether a partition takes records.
	probeInterval = 250 * time.Millisecond
)

// knowledge is what the operator has done to the cluster since it was last in full service. Then all replicas were in sync, and all
// voters voted. Which partitions must take records follows from that alone, and never from what the nodes say about each other.
type knowledge struct {
	voters      []*machine // the controllers of that time, or ZooKeeper
	interrupted []*machine // they have not served all the time, so their replicas may have left the ISR
	powerLost   []*machine // their logs may be shorter than they were
	altered     []*machine // the operator has removed or replaced files, or changed where the node looks for them
	unreachable []*machine // the network is in their way now
	notAhead    []*machine // the metadata proves that they have no acknowledged record which the others did not get
	leaderStays bool       // a broker that only clients reach keeps its leaderships: its one follower cannot tell on which side the fault is
}

func (k *knowledge) hasMajority(counts func(*machine) bool) bool {
	return 2*countOf(k.voters, counts) > len(k.voters)
}

func countOf[T any](list []T, match func(T) bool) (n int) {
	for _, element := range list {
		if match(element) {
			n++
		}
	}
	return n
}

// interrupt notes that servers cease to serve. Without a majority of the voters, any broker may lose its session.
func (w *world) interrupt(machines ...*machine) {
	k := &w.known
	k.interrupted = append(k.interrupted, machines...)
	if !k.hasMajority(func(m *machine) bool { return !slices.Contains(k.interrupted, m) }) {
		k.interrupted = slices.Clone(w.machines)
	}
}

// isolate notes that the network is in the way of these servers, and of no others.
func (w *world) isolate(machines ...*machine) {
	w.known.unreachable = machines
	w.interrupt(machines...)
}

func (w *world) noteAltered(m *machine) { w.known.altered = append(w.known.altered, m) }

// works reports whether a server runs, and nothing that the operator has done keeps it from its work.
func (w *world) works(m *machine) bool {
	return m.isRunning() && !m.process.stopping && !m.suspect.Load() && !m.foreign.Load() && m.unreadable == "" && w.hasWorkingDisks(m) &&
		!slices.Contains(w.known.altered, m) && !slices.Contains(w.known.unreachable, m)
}

// hasQuorum reports whether a majority of the voters works.
func (w *world) hasQuorum() bool { return w.known.hasMajority(w.works) }

// mustServe reports whether a partition must take records: a majority of the voters works, so do min.insync.replicas of its replicas,
// and the cluster can prove that no other replica has an acknowledged record which these lack. There are three such proofs:
//
//   - One of them has served without a break, so it is still in the ISR.
//   - Fewer than min.insync.replicas are away or may have lost records, and each acknowledged record has reached that many.
//   - All replicas that may be ahead are there, so their logs can be compared.
//
// A replica that merely happens to have all records proves nothing. The others may have gone on without it.
func (w *world) mustServe(name partitionName, replicas []int32, minISR int) bool {
	k := &w.known
	all := w.machinesThat(func(m *machine) bool { return slices.Contains(replicas, m.id) })
	away := slices.DeleteFunc(slices.Clone(all), func(m *machine) bool {
		dir := m.logOf(name)
		return w.works(m) && m.faultAt(dir) == nil && (dir != "" || !slices.Contains(k.interrupted, m) && m.diskFault.Load() == nil)
	})
	working := without(all, away...)
	if !w.hasQuorum() || len(working) < minISR {
		return false
	}
	return len(without(working, k.interrupted...)) > 0 ||
		len(replicas)-len(without(working, k.powerLost...)) < minISR ||
		len(without(away, k.notAhead...)) == 0
}

// checkAvailability checks that each partition which must serve takes a record within failoverLimit, while the operator does nothing.
func (w *world) checkAvailability() {
	var due []partitionName
	for _, t := range w.ledger.allTopics() {
		for i, replicas := range t.replicas {
			if name := (partitionName{t.name, int32(i)}); w.mustServe(name, replicas, t.minISR) {
				due = append(due, name)
			}
		}
	}
	w.expectWrites(due, w.workingBrokers())
}

// perhapsCheckAvailability leaves the check out in half of the worlds, so that faults also end before the cluster has got over them.
func (w *world) perhapsCheckAvailability() {
	if w.waitsForFailover {
		w.checkAvailability()
	}
}

// expectWrites fails unless each partition acknowledges a record within failoverLimit. The writers ask these brokers for the leaders.
// No write waits for the one before, so the time of the cluster is measured, and not the timeout of a client.
func (w *world) expectWrites(names []partitionName, brokers []*machine) {
	if len(names) == 0 {
		return
	}
	w.logf("these partitions must take records: %v", names)
	outcomes := &probeOutcomes{waiting: slices.Clone(names), errs: map[partitionName]error{}}
	deadline := time.Now().Add(failoverLimit)
	for round := 0; ; round++ {
		waiting, err := outcomes.get()
		if err == nil {
			return
		}
		if isDue(deadline) {
			w.fail("a partition takes no records for %v: %v: %v", failoverLimit, waiting[0], err)
		}
		for _, name := range waiting {
			w.probeCount++
			p := w.newProducer(fmt.Sprintf("p%d.", w.probeCount))
			addr := brokers[round%len(brokers)].brokerAddress()
			w.goroutines.Go(func() { outcomes.note(name, p.writeOnce(addr, name)) })
		}
		w.pause(probeInterval)
	}
}

// writeOnce is the whole life of a producer that has one record.
func (p *producer) writeOnce(bootstrap string, name partitionName) error {
	defer p.client.close()
	v, err := p.client.describe(bootstrap)
	if err != nil {
		return err
	}
	return p.write(v, name)
}

// probeOutcomes are the partitions that have not taken a record yet, with their latest errors.
type probeOutcomes struct {
	mu      sync.Mutex
	waiting []partitionName
	errs    map[partitionName]error
}

func (o *probeOutcomes) note(name partitionName, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.errs[name] = err
	if err == nil {
		o.waiting = slices.DeleteFunc(o.waiting, func(other partitionName) bool { return other == name })
	}
}

// get returns the partitions that wait, and why the first one does.
func (o *probeOutcomes) get() ([]partitionName, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.waiting) == 0 {
		return nil, nil
	}
	err := o.errs[o.waiting[0]]
	if err == nil {
		err = errors.New("no write was answered")
	}
	return slices.Clone(o.waiting), err
}
