package replica

import (
	"errors"
	"time"

	"gregor/internal/log"
	"gregor/internal/metadata"
	"gregor/internal/record"
)

// This file continues a partition that comes back from the trash.

// abortMargin is how long after the timeout of a transaction its coordinator may take to end it.
const abortMargin = 5 * time.Minute

// comebackOf returns the restore of a replica's topic, or nil.
func (m *Manager) comebackOf(p *Partition) *metadata.Comeback {
	if t := m.current.Load().TopicByID(p.id); t != nil {
		return t.Comeback
	}
	return nil
}

// namesFor returns the names of the logs that a step needs. A topic that comes back under another name waits until its log has left the
// former one.
func (m *Manager) namesFor(s *step) []log.Name {
	names := []log.Name{s.p.name()}
	if s.to.Comeback == nil || s.p.log.Load() != nil {
		return names
	}
	if c := m.comebackOf(s.p); c != nil && c.FormerName != s.p.topic {
		names = append(names, log.Name{Topic: c.FormerName, Partition: s.p.index})
	}
	return names
}

// leaveFormerName sets a log aside that an error has kept under the name which its topic had before the trash.
func (m *Manager) leaveFormerName(p *Partition) error {
	c := m.comebackOf(p)
	if c == nil || c.FormerName == p.topic {
		return nil
	}
	if l := m.o.Dirs.Get(c.FormerName, p.index); l == nil || l.TopicID() != p.id {
		return nil
	}
	return m.o.Dirs.MoveToTrash(log.Name{Topic: c.FormerName, Partition: p.index})
}

// beginEpoch stores the start of a leader epoch. In a restored partition it then writes the markers that were missed. That comes before
// any record of a client, which would otherwise become a part of its producer's old transaction.
func (p *Partition) beginEpoch(l *log.Log, mp *metadata.Partition) error {
	markers := p.missedMarkers(l, mp)
	if err := l.AssignEpoch(mp.LeaderEpoch, l.EndOffset()); err != nil {
		return err
	}
	if len(markers) > 0 && p.waitFor(l, mp) != nil {
		return nil // the remote tier may have records at these offsets, so the markers wait for resume
	}
	return appendMarkers(l, markers, mp.LeaderEpoch)
}

func appendMarkers(l *log.Log, markers []log.Marker, leaderEpoch int32) error {
	for _, marker := range markers {
		if _, err := l.AppendMarker(marker, leaderEpoch); err != nil && !errors.Is(err, log.ErrInvalidProducerEpoch) {
			return err
		}
	}
	return nil
}

// missedMarkers returns the ends of the transactions that have been open since before the deletion.
//
// A coordinator completes a transaction only when each partition has its marker, or the metadata has it for a partition in the trash. So
// a transaction of which the metadata says nothing is still running, and will get its marker. It is aborted if the metadata knows that
// this may not hold, or if the marker has not come long after the longest timeout.
func (p *Partition) missedMarkers(l *log.Log, mp *metadata.Partition) (markers []log.Marker) {
	if mp == nil || mp.Comeback == nil {
		return nil
	}
	anyOpen := false
	for _, producer := range l.Producers() {
		if producer.CurrentTxnStartOffset < 0 || !isBeforeComeback(l, producer.CurrentTxnStartOffset, mp.Comeback) {
			continue
		}
		anyOpen = true
		marker := log.Marker{ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch, CoordinatorEpoch: max(producer.CoordinatorEpoch, 0)}
		end, known := mp.Comeback.TxnEnd(producer.ProducerID)
		epochOfRecords := end.ProducerEpoch
		if end.TransactionVersion >= 2 {
			epochOfRecords-- // each end raises the epoch (KIP-890)
		}
		if known && epochOfRecords >= producer.ProducerEpoch {
			// After an accepted loss the log may end in an earlier transaction, of which the commit says nothing.
			marker.ProducerEpoch, marker.Commit = end.ProducerEpoch, end.Commit && epochOfRecords == producer.ProducerEpoch
		} else if !mp.Comeback.EndsLost && !p.oldTransactionsHaveEnded() {
			continue
		}
		markers = append(markers, marker)
	}
	p.hasOldTransactions.Store(anyOpen)
	return markers
}

// abortEarlierTransaction comes before the first batch and the commit of a transaction. It aborts one of a lower epoch that the producer has
// had open since before the deletion. That has ended without a trace, and would otherwise share the result of this one.
//
// The marker has the form of version 2. So it leaves the verification of the new transaction valid, and the log refuses it if another
// append has opened that transaction meanwhile.
func (p *Partition) abortEarlierTransaction(producerID int64, epoch int16) error {
	l, mp := p.log.Load(), p.manager.metadataOf(p)
	if l == nil || mp == nil || mp.Comeback == nil {
		return nil
	}
	for _, old := range l.OpenTransactionsBelow(l.EndOffset()) {
		if old.ProducerID != producerID || old.ProducerEpoch >= epoch || !isBeforeComeback(l, old.CurrentTxnStartOffset, mp.Comeback) {
			continue
		}
		abort := log.Marker{ProducerID: producerID, ProducerEpoch: old.ProducerEpoch + 1, CoordinatorEpoch: max(old.CoordinatorEpoch, 0), TransactionVersion: 2}
		if _, err := p.append(AcksLeader, NoEpoch, appendArgs{marker: &abort}); !errors.Is(err, log.ErrInvalidProducerEpoch) {
			return err
		}
	}
	return nil
}

// prepareAppend is for a partition with transactions from before the deletion.
func (p *Partition) prepareAppend(a appendArgs) error {
	if a.marker != nil && a.marker.Commit {
		// Not all coordinators name the version, so the marker may always be one epoch above its records.
		return p.abortEarlierTransaction(a.marker.ProducerID, a.marker.ProducerEpoch-1)
	}
	if b, _, err := record.Next(a.records); err == nil && a.guard != 0 && b.IsTransactional() {
		return p.abortEarlierTransaction(b.ProducerID(), b.ProducerEpoch())
	}
	return nil
}

func isBeforeComeback(l *log.Log, offset int64, c *metadata.PartitionComeback) bool {
	epoch := l.EpochForOffset(max(offset, l.StartOffset()))
	return l.LatestEpoch() < c.LeaderEpoch || epoch >= 0 && epoch < c.LeaderEpoch
}

func (p *Partition) oldTransactionsHaveEnded() bool {
	m := p.manager
	c := m.comebackOf(p)
	return c != nil && m.now().Sub(time.UnixMilli(c.DeletedMs)) > m.o.MaxTransactionTimeout+abortMargin
}

// abortOldTransactions ends those transactions of a leader whose markers are overdue, and notices when none is left. It does not wait.
func (m *Manager) abortOldTransactions(p *Partition) {
	if !p.hasOldTransactions.Load() || p.diskHangs() {
		return
	}
	r := &round{}
	r.add(laneKey{dir: p.dir()}, func() {
		l, mp := p.log.Load(), m.metadataOf(p)
		if l == nil || mp == nil || p.Waits() != nil {
			return
		}
		for _, marker := range p.missedMarkers(l, mp) {
			_, _ = p.AppendMarker(marker, mp.LeaderEpoch) // the next review finds what is still open
		}
	}, p.name())
	if m.o.Inline {
		m.workers.run(r, 0)
		return
	}
	m.workers.start(r, true)
}
