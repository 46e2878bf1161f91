package nodes

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

const (
	// failoverLimit is how long a partition may reject writes even though enough of its replicas
	// and voters work.
	failoverLimit = 3 * sessionTimeout
	// probeInterval is the time between two writes that probe whether a partition is available.
	probeInterval = 250 * time.Millisecond
)

// knowledge records what the operator has done since the cluster was last in full service, with all
// replicas in sync and all voters voting. The checks derive which partitions must be available from
// this alone, never from what the nodes report about each other.
type knowledge struct {
	voters      []*machine // ZooKeeper, or the voters when the cluster was last healthy
	interrupted []*machine // servers that had downtime, and so may have left the ISR
	powerLost   []*machine // servers whose logs a power failure may have shortened
	altered     []*machine // servers whose files or directory settings were changed
	unreachable []*machine // servers that a network fault currently affects
	// notAhead lists servers whose acknowledged records were all replicated to the other servers. A
	// server is listed only if the cluster can tell that from its metadata.
	notAhead []*machine
	// leaderStays is set while a leader in a two-broker cluster is reachable only by clients. No
	// failover is expected then, because the only follower cannot tell whether the leader's network
	// or its own has failed.
	leaderStays bool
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

// interrupt records that the given servers have had downtime. If the remaining voters are not a
// majority, it records that for all servers, because any broker may then lose its session.
func (w *world) interrupt(machines ...*machine) {
	k := &w.known
	k.interrupted = append(k.interrupted, machines...)
	if !k.hasMajority(func(m *machine) bool { return !slices.Contains(k.interrupted, m) }) {
		k.interrupted = slices.Clone(w.machines)
	}
}

// isolate records that a network fault affects exactly these servers.
func (w *world) isolate(machines ...*machine) {
	w.known.unreachable = machines
	w.interrupt(machines...)
}

func (w *world) noteAltered(m *machine) { w.known.altered = append(w.known.altered, m) }

// works reports whether a server is running, and is unaffected by any injected fault or operator
// mistake.
func (w *world) works(m *machine) bool {
	return m.isRunning() && !m.process.stopping && !m.suspect.Load() && !m.foreign.Load() && m.unreadable == "" && w.hasWorkingDisks(m) &&
		!slices.Contains(w.known.altered, m) && !slices.Contains(w.known.unreachable, m)
}

// hasQuorum reports whether a majority of the voters works.
func (w *world) hasQuorum() bool { return w.known.hasMajority(w.works) }

// mustServe reports whether a partition must accept writes. That requires a working majority of the
// voters, min.insync.replicas working replicas, and a proof that no other replica has an
// acknowledged record that the working replicas lack. There are three such proofs:
//
//   - A working replica has served without interruption, so it is still in the ISR.
//   - Fewer than min.insync.replicas replicas are down or may have lost records, and each
//     acknowledged record has reached at least min.insync.replicas.
//   - All replicas that may be ahead are up, so their logs can be compared.
//
// It is not enough that a replica happens to have all records, because the cluster cannot know that
// the other replicas did not continue without it.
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

// checkAvailability determines which partitions must be available despite the current faults. Each
// must acknowledge a write within failoverLimit, without help from the operator.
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

// perhapsCheckAvailability calls checkAvailability in half of the simulation runs. That check waits
// for failover, so the other runs cover faults that end before the failover completes.
func (w *world) perhapsCheckAvailability() {
	if w.waitsForFailover {
		w.checkAvailability()
	}
}

// expectWrites fails unless each partition acknowledges a record within failoverLimit. The writers
// get metadata from the given brokers. The attempts overlap, so that the check measures the
// cluster's failover time and not a client's timeout.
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

// writeOnce writes one record with a new producer.
func (p *producer) writeOnce(bootstrap string, name partitionName) error {
	defer p.client.close()
	v, err := p.client.describe(bootstrap)
	if err != nil {
		return err
	}
	return p.write(v, name)
}

// probeOutcomes tracks the partitions that have not yet acknowledged a test write, and the latest
// error of each.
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

// get returns the partitions that have not acknowledged a write yet. The error is the latest error
// of the first partition in that list.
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
