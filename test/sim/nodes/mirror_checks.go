package nodes

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"testing/synctest"

	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// checkTarget checks what must hold at any time while the target follows.
func (w *mirrorWorld) checkTarget() {
	image := w.target.bootstrap.newestImage()
	if image == nil {
		return
	}
	w.checkPrefix(image)
	w.checkClosed(image)
	w.checkPositions()
}

// replicaLog is the content of the files of one replica.
type replicaLog struct {
	place
	batches []record.Batch
}

// replicaLogs reads the logs of a partition from all disks of the site, also from those of stopped
// brokers.
func (s *site) replicaLogs(t *metadata.Topic, index int32) (logs []replicaLog) {
	synctest.Wait()
	for _, m := range s.brokers() {
		for _, logDir := range m.logDirs() {
			dir := path.Join(logDir, partitionName{t.Name, index}.String())
			if bytes.Contains(readFile(m.disk, path.Join(dir, "partition.metadata")), []byte(t.ID.String())) {
				logs = append(logs, replicaLog{place{m, dir}, batchesIn(m.disk, dir)})
			}
		}
	}
	return logs
}

// checkPrefix checks that each mirrored batch on any disk of the target is the source's batch at
// that offset. That includes the batches which the target has not committed yet.
func (w *mirrorWorld) checkPrefix(image *metadata.Image) {
	for _, t := range w.topics {
		m := image.Mirrored(t.name)
		// Until a reverse has closed the topic, the setting describes the mirror before the last.
		if m == nil || w.isReversing && !m.IsClosed() {
			continue
		}
		for _, name := range t.partitions() {
			for _, l := range w.target.replicaLogs(image.Topic(t.name), name.index) {
				// A broker with newer metadata may have begun to stop.
				end := image.Partition(t.name, 0).LeaderEpoch + 1
				if m.Stop > 0 {
					end = m.Stop
				}
				w.checkBatches(t, name, l, func(b record.Batch) bool {
					return b.LeaderEpoch() >= m.First && (b.LeaderEpoch() < end || m.Stop == 0 && !b.IsControl())
				})
			}
		}
	}
}

// checkBatches compares the selected batches of a replica of the target with the source.
func (w *mirrorWorld) checkBatches(t *topic, name partitionName, l replicaLog, isSelected func(record.Batch) bool) {
	source := w.source.logs.of(name)
	for _, b := range l.batches {
		original := source.at(b.LastOffset())
		switch {
		case !isSelected(b), b.NextOffset() > source.end:
		case original == nil && t.losesRecords():
		case original != nil && (isSameBatch(b, original) || t.isCompacted() && isCompactedForm(b, original)):
		case (b.IsControl() || b.NumRecords() == 0) && b.NextOffset() <= w.deletedAtSource(t, name):
			// The batch stands for records that the source had deleted before they were copied.
		default:
			w.fail("the target is no prefix of the source: %v has %s, but the source has %s",
				l.place, describeBatch(b), describeBatch(original))
		}
	}
}

// deletedAtSource returns the offset before which the source has deleted its records. Its log start
// may be lower, as in Kafka: a crash can undo the operator's deletion, and a leader that is cut off
// does not know what retention has removed from the other replicas.
func (w *mirrorWorld) deletedAtSource(t *topic, name partitionName) int64 {
	offset := max(w.source.awaitOffset(name, earliestOffset), w.trimmedTo[name])
	if !t.losesRecords() || t.isCompacted() || t.isTiered() {
		return offset
	}
	for _, l := range w.source.replicaLogs(w.source.image().Topic(t.name), name.index) {
		if bases := l.segmentBases(); len(bases) > 0 {
			offset = max(offset, slices.Min(bases))
		}
	}
	return offset
}

// checkClosed checks that a topic takes no record of a client before it is open.
func (w *mirrorWorld) checkClosed(image *metadata.Image) {
	name := pick(w.world, w.partitions())
	if !image.Mirrored(name.topic).IsClosed() {
		return
	}
	addr, _, err := w.target.leaderOf(name)
	if err != nil {
		return
	}
	offset, err := w.target.client.produce(addr, produceRequest(name, -1, newBatch(nil, false, []byte("k"), "refused")))
	if err == nil && w.target.image().Mirrored(name.topic).IsClosed() {
		w.fail("a closed topic takes a record: %s has written to offset %d of %v", addr, offset, name)
	}
}

// hasAskedCoordinator reports whether the last offsets came from the coordinator that image names.
// As in Kafka, a former coordinator that is cut off still answers with the offsets that it had.
func (s *site) hasAskedCoordinator(image *metadata.Image) bool {
	offsets := image.Topic("__consumer_offsets")
	return offsets != nil && slices.ContainsFunc(s.brokers(), func(m *machine) bool {
		return m.id == offsets.Partitions[0].Leader && m.brokerAddress() == s.admin.coordinators[readersGroup]
	})
}

// checkPositions checks that the group's offsets at the target are not beyond its logs.
func (w *mirrorWorld) checkPositions() {
	image := w.target.image()
	offsets, err := w.target.positions(replicatedCommits)
	if err != nil || !w.target.hasAskedCoordinator(image) {
		return
	}
	for _, name := range w.partitions() {
		// A reverse moves the site's own offsets back before it finishes. It moves them only to the
		// end of the shared records, even if the partition is copied anew. The plan then has the
		// cut 0, unless compaction has passed the cut since.
		m := image.Mirrored(name.topic)
		if !m.IsClosed() || int(name.index) < len(m.Cuts) && (!m.Aligned || m.Cuts[name.index] == 0) {
			continue
		}
		// A leader that is cut off knows too low an end, so the files decide.
		end := int64(0)
		if int(name.index) < len(m.Cuts) {
			end = m.Cuts[name.index]
		}
		logs := w.target.replicaLogs(image.Topic(name.topic), name.index)
		for _, l := range logs {
			end = max(end, l.end())
		}
		if len(logs) > 0 && offsets[name] > end {
			w.fail("a copied offset is beyond the end: the group has offset %d of %v, which ends at %d", offsets[name], name, end)
		}
	}
}

func (l replicaLog) segmentBases() (bases []int64) {
	for _, file := range subdirectories(l.machine.disk, l.dir) {
		var base int64
		if _, err := fmt.Sscanf(path.Base(file), "%d.log", &base); err == nil && path.Ext(file) == ".log" {
			bases = append(bases, base)
		}
	}
	return bases
}

// end returns where the files end.
func (l replicaLog) end() int64 {
	end := slices.Max(append(l.segmentBases(), 0))
	if len(l.batches) > 0 {
		end = max(end, l.batches[len(l.batches)-1].NextOffset())
	}
	return end
}

// awaitCopy waits until the lag is 0, and checks that the target then equals the source. All faults
// have ended, and the source's clients have stopped.
func (w *mirrorWorld) awaitCopy() {
	w.logf("wait until the target has everything")
	w.source.awaitHealth()
	w.source.endTransactions(w.topics)
	ends := w.source.checkAcknowledged(w.topics)
	w.await("the lag does not reach 0", func() error {
		status, err := w.status()
		if err != nil {
			return err
		}
		reached := map[partitionName]int64{}
		for t, p := range mirror.Partitions(status.Topics) {
			if p.Lag != 0 || p.Error != "" {
				return fmt.Errorf("%s-%d has the lag %d and the error %q", t.Name, p.Partition, p.Lag, p.Error)
			}
			reached[partitionName{t.Name, p.Partition}] = p.End
		}
		if !maps.Equal(reached, ends) {
			return fmt.Errorf("the target ends at %v, and the source at %v", reached, ends)
		}
		return nil
	})
	w.await("the offsets of the group are not copied", w.comparePositions)
	w.await("the target keeps records that the source has deleted", w.compareStarts)
	w.checkCopy(ends)
}

func (w *mirrorWorld) comparePositions() error {
	theirs := w.source.awaitPositions(replicatedCommits)
	ours := w.target.awaitPositions(replicatedCommits)
	for name, want := range theirs {
		if got, found := ours[name]; !found || got != want {
			return fmt.Errorf("the target has the offsets %v, and the source %v", ours, theirs)
		}
	}
	return nil
}

func (w *mirrorWorld) compareStarts() error {
	for _, name := range w.partitions() {
		if theirs, ours := w.source.awaitOffset(name, earliestOffset), w.target.awaitOffset(name, earliestOffset); ours < theirs {
			return fmt.Errorf("%v starts at offset %d, and at the source at %d", name, ours, theirs)
		}
	}
	return nil
}

// checkCopy checks that the target has the source's records below the given offsets: in the files
// of every replica, and for a read_committed consumer.
func (w *mirrorWorld) checkCopy(ends map[partitionName]int64) {
	w.checkReplicas(ends)
	for _, t := range w.topics {
		for _, name := range t.partitions() {
			w.await("a consumer reads other records at the target", func() error {
				from := max(w.deletedAtSource(t, name), w.target.awaitOffset(name, earliestOffset))
				theirs, errTheirs := w.source.readCommitted(t, name, from, ends[name])
				ours, errOurs := w.target.readCommitted(t, name, from, ends[name])
				if err := errors.Join(errTheirs, errOurs); err != nil || maps.Equal(ours, theirs) {
					return err
				}
				return fmt.Errorf("%v has %v, and at the source %v", name, ours, theirs)
			})
		}
	}
}

// checkReplicas checks that every replica of the target has the source's batches below the given
// offsets, and no others.
func (w *mirrorWorld) checkReplicas(ends map[partitionName]int64) {
	w.target.awaitHealth()
	for _, t := range w.topics {
		for _, name := range t.partitions() {
			if ends[name] > 0 {
				w.await("a replica of the target lacks records", func() error { return w.compareReplicas(t, name, ends[name]) })
			}
		}
	}
}

func (w *mirrorWorld) compareReplicas(t *topic, name partitionName, end int64) error {
	start := w.target.awaitOffset(name, earliestOffset)
	sourceStart := w.source.awaitOffset(name, earliestOffset)
	if !t.losesRecords() && start > max(sourceStart, w.trimmedTo[name]) {
		w.fail("the target has deleted records: %v starts at offset %d, and at the source at %d", name, start, sourceStart)
	}
	image := w.target.image()
	logs := w.target.replicaLogs(image.Topic(t.name), name.index)
	for _, l := range logs {
		// A full disk can leave a log without any segment. The broker then creates the log again,
		// perhaps on its other disk, and sets the empty directory aside at its next start.
		hasOther := slices.ContainsFunc(logs, func(other replicaLog) bool { return other.machine == l.machine && other.end() > 0 })
		if !slices.Contains(image.Partition(t.name, name.index).Replicas, l.machine.id) || hasOther && l.end() == 0 {
			continue
		}
		// If all records are deleted, a truncation may have left the files in a gap before the end.
		if l.end() < end && start < end {
			return fmt.Errorf("%v ends at offset %d, want %d", l.place, l.end(), end)
		}
		w.checkBatches(t, name, l, func(b record.Batch) bool { return b.BaseOffset() < end && b.NextOffset() > start })
		next := max(start, w.deletedAtSource(t, name))
		for i, b := range l.batches {
			if b.BaseOffset() > next && next < end && !t.losesRecords() && (i > 0 || !t.isTiered()) {
				return fmt.Errorf("%v has nothing from offset %d to %d", l.place, next, b.BaseOffset())
			}
			next = max(next, b.NextOffset())
		}
	}
	return nil
}

// checkAcknowledged checks that the site has each record that it has acknowledged since the last
// call. It returns the ends of the partitions.
func (s *site) checkAcknowledged(topics []*topic) (ends map[partitionName]int64) {
	ends = map[partitionName]int64{}
	for _, t := range topics {
		for _, name := range t.partitions() {
			s.await("a partition does not come to rest", func() error { return s.isAtRest(name) })
			ends[name] = s.observeToEnd(name)
			for _, r := range s.ledger.owed(name) {
				b := s.logs.of(name).at(r.offset)
				isRemoved := t.losesRecords() && r.offset < ends[name] && (b == nil || b.NumRecords() == 0)
				if !isRemoved && maps.Collect(recordsOf(b))[r.offset] != r.value {
					s.fail("an acknowledged record is lost: offset %d of %v has %s, want %q", r.offset, name, describeBatch(b), r.value)
				}
			}
		}
		s.ledger.removeTopic(t)
	}
	return ends
}

// isAtRest returns an error unless all records of a partition are committed, and no transaction is
// open in it.
func (s *site) isAtRest(name partitionName) error {
	addr, epoch, err := s.leaderOf(name)
	if err != nil {
		return err
	}
	end, err := s.client.listOffset(addr, name, epoch, latestOffset)
	if err != nil {
		return err
	}
	resp, err := askBroker[*kmsg.FetchResponse](s.admin, addr, fetchRequest(name, epoch, end))
	if err != nil {
		return err
	}
	if stable := resp.Topics[0].Partitions[0].LastStableOffset; stable < end {
		return fmt.Errorf("read_committed is blocked: %v is stable up to offset %d of %d", name, stable, end)
	}
	for _, l := range s.replicaLogs(s.image().Topic(name.topic), name.index) {
		if l.machine.brokerAddress() == addr && l.end() > end {
			return fmt.Errorf("%v is committed up to offset %d of %d", name, end, l.end())
		}
	}
	return nil
}
