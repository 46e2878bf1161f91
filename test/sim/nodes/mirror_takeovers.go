package nodes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"gregor/internal/mirror"
	"gregor/internal/mirror/operate"
	"gregor/internal/protocol/record"
)

// promote moves the clients to the target. It must then have all records and offsets of the source.
func (w *mirrorWorld) promote() {
	w.source.stopWorkload()
	w.source.endTransactions(w.topics)
	ends := w.source.checkAcknowledged(w.topics)
	c := promoteCommand
	faults := w.faultCount
	hasFaults := len(w.faults) > 0
	c.meanwhile = func() {
		// After a fault, the request that opens the topics may still be on its way.
		if hasFaults || w.faultCount > faults || w.hasOpenTopic() {
			return
		}
		// The operator sees that nothing is open, and lets clients work at the source again.
		if w.oneIn(2) {
			w.source.startWorkload(w.topics)
			w.pause(time.Second)
			w.source.stopWorkload()
			w.source.endTransactions(w.topics)
			ends = w.source.checkAcknowledged(w.topics)
		}
		name := pick(w.world, w.partitions())
		position := w.random.Int64N(ends[name] + 1)
		w.await("the group commits no offset", func() error { return commitPositionAt(w.source.admin, name, position) })
	}
	c.obey = w.trimAsTold
	w.run(c)
	w.endAllFaults()
	// A request that a fault has delayed may have reached the source after its end was read. The
	// checks below compare such a batch like the others.
	cuts := w.awaitCuts()
	if !maps.EqualFunc(cuts, ends, func(cut, end int64) bool { return cut == end || cut > end && w.faultCount > 0 }) {
		w.fail("a promotion has lost records: the target has them up to %v, and the source up to %v", cuts, ends)
	}
	ends = cuts
	w.target.awaitHealth()
	w.source.awaitHealth()
	for _, name := range w.partitions() {
		w.source.observeToEnd(name)
	}
	if err := w.comparePositions(); err != nil {
		w.fail("a promotion has lost offsets: %v", err)
	}
	w.checkCopy(ends)
	w.moveClients(ends)
}

// trimAsTold repeats the operator's deletions of records at the source, if a promotion finds that
// the source has them. A failover may have come before a deletion was copied, or a crash may have
// undone it. If the target lacks any other record, the promotion stays refused.
func (w *mirrorWorld) trimAsTold(err error) {
	if !mustTrim.MatchString(fmt.Sprint(err)) {
		return
	}
	for _, name := range w.partitions() {
		if w.trimmedTo[name] > 0 {
			w.deleteAtSource(name, min(w.trimmedTo[name], w.source.observeToEnd(name)))
		}
	}
}

func (w *mirrorWorld) hasOpenTopic() bool {
	w.pause(100 * time.Millisecond)
	image := w.target.image()
	return slices.ContainsFunc(w.topics, func(t *topic) bool { return image.Topic(t.name) != nil && !image.Mirrored(t.name).IsClosed() })
}

// failOver opens the target's topics while the clients go on at the source.
func (w *mirrorWorld) failOver() {
	w.await("the target gets no topic for the transactions", func() error {
		if !w.target.image().Mirrored(w.topics[0].name).IsClosed() {
			return errors.New("the mirror has not created it")
		}
		return nil
	})
	if w.oneIn(2) {
		w.source.stopWorkload()
		w.source.openTransaction(w.topics)
		w.pause(w.upTo(time.Second))
		w.source.startWorkload(w.topics)
	}
	if w.options.Interruption == nil && w.oneIn(2) {
		w.cutLink()
		w.pause(w.upTo(2 * time.Second))
	}
	endedFaults := w.faultCount - len(w.faults)
	// Only a fault during the command excuses it from moving the groups back.
	isExcused := strings.Contains(w.run(failoverCommand), "were not checked after the reverse") && w.faultCount > endedFaults
	w.endAllFaults()
	w.target.awaitHealth()
	opened := w.target.awaitPositions(acceptedCommits)
	cuts := w.awaitCuts()
	w.forgetUncopied(cuts)
	w.pause(pick(w.world, []time.Duration{time.Second, 6 * time.Second}))
	if later := w.target.awaitPositions(acceptedCommits); !maps.Equal(later, opened) {
		w.fail("an offset is copied after a failover: the group had %v, and now has %v", opened, later)
	}
	w.source.stopWorkload()
	for _, name := range w.partitions() {
		w.source.observeToEnd(name)
		if opened[name] > cuts[name] && !isExcused {
			w.fail("a copied offset is beyond the end: the group has offset %d of %v, which was copied up to %d",
				opened[name], name, cuts[name])
		}
	}
	w.checkReplicas(cuts)
	w.moveClients(cuts)
}

// forgetUncopied handles the topics and partitions that were too new for a failover. The operator
// gives the topics up, and adds the partitions at the target, as gregor mirror reverse demands.
func (w *mirrorWorld) forgetUncopied(cuts map[partitionName]int64) {
	var copied []*topic
	for _, t := range w.topics {
		if _, found := cuts[partitionName{t.name, 0}]; !found {
			w.source.stopWorkload()
			w.source.deleteCopy(t.name)
			continue
		}
		copied = append(copied, t)
		if len(w.target.image().Topic(t.name).Partitions) < len(t.replicas) {
			w.target.grow(t)
		}
	}
	w.topics = copied
}

// awaitCuts returns where the mirrored records of the open topics end.
func (w *mirrorWorld) awaitCuts() (cuts map[partitionName]int64) {
	w.await("the target does not tell its cuts", func() error {
		status, err := w.status()
		cuts = map[partitionName]int64{}
		for t, p := range mirror.Partitions(status.Topics) {
			if !t.IsOpen() || p.Error != "" {
				return fmt.Errorf("%s-%d is %s, and has the error %q", t.Name, p.Partition, t.State, p.Error)
			}
			cuts[partitionName{t.Name, p.Partition}] = p.Detail.Cut
		}
		return err
	})
	return cuts
}

// moveClients starts the clients at the target after a takeover. No transaction of the source may
// block them, and no producer of the source may make the target drop a record.
func (w *mirrorWorld) moveClients(cuts map[partitionName]int64) {
	s := w.target
	w.cuts = cuts
	for _, t := range w.topics {
		for _, name := range t.partitions() {
			s.logs.set(name, w.source.logs.of(name).below(cuts[name]))
			// The target may have empty batches there, and shows them if a crash lowers its start.
			w.trimmedTo[name] = max(w.trimmedTo[name], min(w.deletedAtSource(t, name), cuts[name]))
		}
	}
	s.checkAcknowledged(w.topics)
	for _, name := range w.partitions() {
		w.writeWithKnownID(name)
	}
	s.startWorkload(w.topics)
	w.live()
	w.live()
	// By now another replica may lead, or the leader may have replayed its log.
	for _, name := range w.partitions() {
		w.writeWithKnownID(name)
	}
}

// writeWithKnownID writes the first record of a producer whose id a producer of the source has used
// too, as happens because both clusters count from 0.
func (w *mirrorWorld) writeWithKnownID(name partitionName) {
	firsts := slices.DeleteFunc(slices.Clone(w.source.logs.of(name).below(w.cuts[name]).batches), func(b record.Batch) bool {
		return !b.HasProducerID() || b.IsTransactional() || b.BaseSequence() != 0 || w.usedIDs[b.ProducerID()]
	})
	if len(firsts) == 0 {
		return
	}
	s := w.target
	id := firsts[len(firsts)-1].ProducerID()
	w.usedIDs[id] = true
	value := fmt.Sprint("same-id-", s.history.end())
	req := produceRequest(name, -1, newBatch(&record.Producer{ID: id}, false, []byte("k"), value))
	w.await("an open topic takes no record", func() error {
		addr, _, err := s.leaderOf(name)
		if err != nil {
			return err
		}
		destructions := s.ledger.destructionCount()
		offset, err := s.client.produce(addr, req)
		if err == nil && offset < w.cuts[name] {
			w.fail("an acknowledged record is dropped: producer %d got the offset %d of a mirrored record in %v", id, offset, name)
		}
		if err == nil {
			s.ledger.acknowledge(name, &ackedRecord{value: value, offset: offset, producerID: id}, destructions)
		}
		return err
	})
}

var (
	mustCopyAnew = regexp.MustCompile(`(t\d+)(?: cannot be reversed|-\d+ does not follow): .*[Dd]elete the topic here`)
	mustTrim     = regexp.MustCompile(`If nobody needs those records, delete them at the source too`)
	takesForOwn  = regexp.MustCompile(`uses the name for a topic of its own`)
)

// reverse lets the former source follow. It must set aside the records that only it has.
func (w *mirrorWorld) reverse() {
	w.source, w.target = w.target, w.source
	w.isReversing = true
	s := w.target
	if w.oneIn(3) {
		s.openTransaction(w.topics)
		if _, err := w.runOnce(w.reverseCommand(true), Interruption{}); err == nil {
			w.fail("a command is not refused: gregor mirror reverse, while a transaction is open")
		}
	}
	s.endTransactions(w.topics)
	ownLogs := map[partitionName]committedLog{}
	starts := map[partitionName]int64{}
	for _, name := range w.partitions() {
		s.await("a partition does not come to rest", func() error { return s.isAtRest(name) })
		s.observeToEnd(name)
		ownLogs[name] = s.logs.of(name)
		starts[name] = s.awaitOffset(name, earliestOffset)
	}
	for _, t := range w.topics {
		s.ledger.removeTopic(t)
	}
	firstLine := w.history.end()
	before := s.setAsideDirs()
	deleted := w.deleteIrreversible()
	command := w.reverseCommand(true)
	if w.isTiered {
		// A segment may reach the store after the plan, or while the command runs.
		command.obey = func(err error) { deleted = append(deleted, w.deleteAsTold(err)...) }
	}
	output := w.run(command)
	w.isReversing = false
	w.await("a reversed topic does not follow", func() error {
		for _, t := range w.topics {
			if !s.image().Mirrored(t.name).Follows() {
				return fmt.Errorf("topic %s has the setting %v", t.name, s.image().Mirrored(t.name))
			}
		}
		return nil
	})
	if by, _ := w.history.find(firstLine, takesForOwn); by != nil {
		w.fail("a reverse causes a false warning: %v takes a reversed topic for an unrelated one", by)
	}
	dirs := slices.DeleteFunc(s.setAsideDirs(), func(p place) bool { return slices.Contains(before, p) })
	for _, t := range w.topics {
		if t.losesRecords() || slices.Contains(deleted, t.name) {
			continue
		}
		for _, name := range t.partitions() {
			from := ownLogs[name].stableAt(w.cuts[name])
			if strings.Contains(output, name.String()+" is set aside as a whole") {
				from = 0
			}
			w.checkSetAside(name, dirs, ownLogs[name], from, starts[name])
		}
	}
	w.live()
}

func (w *mirrorWorld) reverseCommand(execute bool) mirrorCommand {
	m := w.definition()
	return mirrorCommand{name: "reverse", execute: func(ctx context.Context, o *operate.Operator) error {
		return o.Reverse(ctx, m, execute)
	}}
}

// deleteIrreversible deletes the topics that the plan of a reverse tells the operator to delete.
func (w *mirrorWorld) deleteIrreversible() (deleted []string) {
	if w.isTiered {
		w.endAllFaults()
		w.pause(8 * time.Second) // The last segments reach the store, so that the plan stays true.
	}
	w.await("gregor mirror reverse has no plan", func() error {
		_, err := w.runOnce(w.reverseCommand(false), Interruption{})
		deleted = append(deleted, w.deleteAsTold(err)...)
		return err
	})
	return deleted
}

// deleteAsTold deletes the topic that the error of a reverse tells the operator to delete, if any.
func (w *mirrorWorld) deleteAsTold(err error) (deleted []string) {
	found := mustCopyAnew.FindStringSubmatch(fmt.Sprint(err))
	if found == nil {
		return nil
	}
	w.target.deleteCopy(found[1])
	return found[1:]
}

// setAsideDirs returns the directories in which the brokers keep records that they have taken out
// of a log.
func (s *site) setAsideDirs() (dirs []place) {
	for _, m := range s.brokers() {
		for _, logDir := range m.logDirs() {
			for _, dir := range subdirectories(m.disk, logDir) {
				if strings.HasSuffix(dir, "-stray") {
					dirs = append(dirs, place{m, dir})
				}
			}
		}
	}
	return dirs
}

// checkSetAside checks that the directories have the batches of a log from the offset from on, and
// no earlier ones. The log's records before the offset start were deleted.
func (w *mirrorWorld) checkSetAside(name partitionName, dirs []place, own committedLog, from, start int64) {
	var kept []record.Batch
	for _, p := range dirs {
		if strings.HasPrefix(path.Base(p.dir), name.String()+".") {
			kept = append(kept, batchesIn(p.machine.disk, p.dir)...)
		}
	}
	for _, b := range own.batches {
		isKept := slices.ContainsFunc(kept, func(other record.Batch) bool { return isSameBatch(other, b) })
		switch {
		case b.NextOffset() <= start:
		case !isKept && b.BaseOffset() >= from:
			w.fail("a reverse has lost records: no broker has set aside %s of %v", describeBatch(b), name)
		case isKept && b.BaseOffset() < from:
			w.fail("a reverse sets too much aside: %s of %v is below the cut %d", describeBatch(b), name, from)
		}
	}
}
