package nodes

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/storage/objstore/storetest"
)

// These are the values of lastingFault.subject for faults that do not concern a single machine.
const (
	storeSubject   = "the store"
	networkSubject = "the network"
	bucketSubject  = "the bucket"
)

// bringServersBack ends the faults of the machines and of the network.
func (w *lastCopyWorld) bringServersBack() {
	w.endFault(networkSubject)
	for _, m := range shuffled(w.world, w.machines) {
		w.endFault(m.name)
	}
	w.await("the servers do not come back", w.nodesAgree)
}

// removeObstacle is called when the simulated operator has waited too long for the cluster. It ends
// one injected fault. If none is left, it takes one step to recover from the data loss that the
// operator has caused. It returns false if there is nothing left to try.
func (w *lastCopyWorld) removeObstacle(cause error) bool {
	w.takeCensus()
	if time.Since(w.history.began) > longestWorld {
		w.fail("the ways out do not help: %v", cause)
	}
	if len(w.faults) > 0 {
		w.endFault(w.faults[0].subject)
		return true
	}
	if w.recoverLeaderless() {
		return true
	}
	if w.repairsBucket {
		return false
	}
	w.repairsBucket = true
	defer func() { w.repairsBucket = false }()
	return w.claimIfAdvised() || w.giveUpGaps() || w.removeCopiesOfGaps()
}

// changeFaults ends some faults, and may begin one.
func (w *lastCopyWorld) changeFaults() {
	for _, f := range slices.Clone(w.faults) {
		if w.oneIn(3) {
			w.endFault(f.subject)
		}
	}
	m := pick(w.world, w.machines)
	switch w.random.IntN(20) {
	case 0, 1, 2:
		w.takeAway(w.anyEnd(), m)
	case 3:
		w.takeAway(w.anyEnd(), w.machines...)
		w.bringServersBack()
	case 4:
		w.logf("cut %v off from the other servers", m)
		w.network.setCut(m.host)
		w.addFault(networkSubject, func() {
			w.logf("heal the network")
			w.network.setCut()
		})
	case 5:
		w.takeStoreDown()
	case 6:
		w.impairStore("has all faults now and then", rareFaults)
	}
}

func (w *lastCopyWorld) anyEnd() func(...*machine) {
	return pick(w.world, []func(...*machine){w.stop, w.kill, w.cutPower})
}

// takeAway stops the machines with the given function. They stay down until the simulated operator
// repairs the fault.
func (w *lastCopyWorld) takeAway(end func(...*machine), machines ...*machine) {
	if w.clone != nil && !w.canTellApart(w.clone, machines...) {
		w.endCopy()
	}
	end(machines...)
	for _, m := range machines {
		w.addFault(m.name, func() { w.start(m) })
	}
}

func (w *lastCopyWorld) takeStoreDown() {
	w.impairStore("is down", everyRequest(storetest.Fault{Err: storetest.ErrDown}))
}

func (w *lastCopyWorld) impairStore(how string, faults faultSource) {
	w.failStore(how, faults)
	w.addFault(storeSubject, func() { w.failStore("works again", nil) })
}

func (w *lastCopyWorld) servingBroker() *machine {
	w.await("no broker serves", func() error {
		if !slices.ContainsFunc(w.machines, isServingBroker) {
			return errors.New("none has started")
		}
		return nil
	})
	return pick(w.world, w.machinesThat(isServingBroker))
}

// reservedBytes is log.dirs.reserved.bytes.
const reservedBytes = 512 << 10

// fillDisk lets a tiered topic fill a disk while the remote store is down. When the store is back,
// the broker must free disk space without help.
func (w *lastCopyWorld) fillDisk(meanwhile func()) {
	const room = reservedBytes
	const recordBytes = room / 16
	t := w.drawTopic(true)
	t.replicas = t.replicas[:1]
	t.settings["internal.segment.bytes"] = fmt.Sprint(4 * recordBytes)
	t.settings["local.retention.ms"] = "1000"
	name := partitionName{t.name, 0}
	w.reserved[t] = true
	w.create(t)
	w.awaitOffset(name, latestOffset)
	w.takeStoreDown()
	machines := w.replicasOf(name)
	machines = machines[:1+w.random.IntN(len(machines))]
	w.logf("the disks of %v have room for %d more bytes", machines, room)
	for _, m := range machines {
		m.disk.SetLimit(m.disk.Used() + reservedBytes + room)
	}
	w.squeezed = append(w.squeezed, machines...)
	p := w.newProducer("bulk-" + t.name + "-")
	p.key = make([]byte, recordBytes)
	for p.sent < room/recordBytes+4 && p.write(w.currentView(), name) == nil {
		w.pause(50 * time.Millisecond)
	}
	w.pause(time.Second)
	meanwhile()
	meanwhile()
	w.endFault(storeSubject)
	w.await("a full disk does not free itself", func() error {
		for _, m := range machines {
			if free, _, _ := m.disk.FreeBytes("/"); free < reservedBytes && slices.Contains(w.machines, m) {
				return fmt.Errorf("%v has %d free bytes", m, free)
			}
		}
		return w.producer.write(w.currentView(), name)
	})
	w.logf("the disks of %v are as large as before", machines)
	for _, m := range machines {
		m.disk.SetLimit(diskBytes)
	}
	delete(w.reserved, t)
}
