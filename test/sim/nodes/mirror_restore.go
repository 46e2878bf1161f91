package nodes

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/mirror"
)

// restoreSource puts a backup of all disks of the source back, after the target has copied later
// records. The source then gives their offsets to other records, in the same leader epoch. The copy
// must stop, and must stay as it is until the operator deletes it.
func (w *mirrorWorld) restoreSource() {
	s := w.source
	if w.isTiered {
		return // The store would know the later records too.
	}
	s.stopWorkload()
	w.endAllFaults()
	w.awaitCopy()
	w.createAtSource(nil, 1)
	t := w.topics[len(w.topics)-1]
	name := partitionName{t.name, 0}
	s.awaitHealth()
	s.writeRecords(name, 1)
	w.awaitCopy()

	s.stopAll()
	backups := map[*machine]*vfstest.Mem{}
	for _, m := range s.machines {
		syncAll(m.disk)
		backups[m] = m.disk.CrashSectors(w.random)
	}
	s.start(s.machines...)
	s.awaitHealth()
	s.writeRecords(name, 2)
	w.awaitCopy()

	w.cutLink()
	s.stopAll()
	w.logf("put the backups of %v back", s.machines)
	for _, m := range s.machines {
		m.disk = backups[m]
		m.disk.SetLimit(diskBytes)
	}
	s.forgetMetadataLeaders()
	s.start(s.machines...)
	s.awaitHealth()
	s.writeRecords(name, 1+w.random.IntN(3))
	if w.oneIn(2) {
		w.takeAway(w.target, w.target.brokers()...)
	}
	w.endAllFaults()
	w.awaitRefusedSource(name)

	s.ledger.removeTopic(t)
	s.logs.set(name, committedLog{})
	w.target.deleteCopy(t.name)
	w.target.awaitHealth()
	w.awaitCopy()
	s.startWorkload(w.topics)
}

// stopAll stops the brokers while they still have a controller, and then the other servers.
func (s *site) stopAll() {
	s.stop(s.brokers()...)
	s.stop(s.machines...)
}

func (s *site) writeRecords(name partitionName, count int) {
	for range count {
		value := fmt.Sprint("r", s.random.Uint64())
		s.await("the cluster accepts no records", func() error {
			addr, _, err := s.leaderOf(name)
			if err == nil {
				_, err = s.client.produce(addr, produceRequest(name, -1, newBatch(nil, false, []byte("k"), value)))
			}
			return err
		})
	}
}

// awaitRefusedSource waits until a partition reports that the source has lost records. It must keep
// what it had copied before.
func (w *mirrorWorld) awaitRefusedSource(name partitionName) {
	w.await("a source that has lost records is followed", func() error {
		status, err := w.status()
		if err != nil {
			return err
		}
		p := status.Topics[slices.Index(mirror.NamesOf(status.Topics), name.topic)].Partitions[0]
		if !strings.Contains(p.Error, "has lost") {
			return fmt.Errorf("%v ends at offset %d, and has the error %q", name, p.End, p.Error)
		}
		return nil
	})
	w.pause(3 * time.Second)
	want := w.source.logs.of(name).batches
	for _, l := range w.target.replicaLogs(w.target.image().Topic(name.topic), 0) {
		if len(l.batches) > len(want) || len(l.batches) > 0 && !slices.EqualFunc(l.batches, want[:len(l.batches)], isSameBatch) {
			w.fail("a source that has lost records is followed: %v ends with %s", l.place, describeBatch(l.batches[len(l.batches)-1]))
		}
	}
	if end := w.target.awaitOffset(name, latestOffset); end != int64(len(want)) {
		w.fail("a source that has lost records truncates the copy: %v ends at offset %d, want %d", name, end, len(want))
	}
}
