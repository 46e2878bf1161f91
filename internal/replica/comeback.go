package replica

import (
	"gregor/internal/log"
	"gregor/internal/metadata"
)

// This file continues a partition that comes back from the trash.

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
	old := oldTransactions(l, mp) // first, because a log without records keeps only its latest epoch
	if err := l.AssignEpoch(mp.LeaderEpoch, l.EndOffset()); err != nil {
		return err
	}
	if len(old) > 0 && p.waitFor(l, mp) != nil {
		return nil // the remote tier may have records at these offsets, so the markers wait for resume
	}
	return p.appendMissedMarkers(l, mp, old, mp.LeaderEpoch)
}

// appendMissedMarkers ends the transactions that have been open since before the deletion, unless their markers can still arrive. If
// a result is unknown, the controller has elected this leader only because the operator has accepted the loss.
func (p *Partition) appendMissedMarkers(l *log.Log, mp *metadata.Partition, old []log.ProducerState, leaderEpoch int32) error {
	for _, producer := range old {
		marker := log.Marker{ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch, CoordinatorEpoch: max(producer.CoordinatorEpoch, 0)}
		switch result := mp.Comeback.Result(openTxnOf(producer)); {
		case result == metadata.TxnRunning && p.topic == mp.Comeback.WrittenAs:
			continue
		case result == metadata.TxnCommitted, result == metadata.TxnAborted:
			end, _ := mp.Comeback.TxnEnd(producer.ProducerID)
			marker.ProducerEpoch, marker.Commit = end.ProducerEpoch, end.Commit
		default:
			p.manager.logger.Warn("aborting a transaction of a restored topic, because its result is unknown; if it was committed, only read_uncommitted shows its records",
				"topic", p.topic, "partition", p.index, "producer_id", producer.ProducerID, "producer_epoch", producer.ProducerEpoch,
				"first_offset", producer.CurrentTxnStartOffset, "marker_offset", l.EndOffset())
		}
		if _, err := l.AppendMarker(marker, leaderEpoch); err != nil {
			return err
		}
	}
	return nil
}

// oldTransactions returns the producers whose transactions have been open since before the deletion. l and mp may be nil.
func oldTransactions(l *log.Log, mp *metadata.Partition) (old []log.ProducerState) {
	if l == nil || mp == nil || mp.Comeback == nil {
		return nil
	}
	c := mp.Comeback
	for _, producer := range l.OpenTransactionsBelow(l.EndOffset()) {
		epoch := l.EpochForOffset(max(producer.CurrentTxnStartOffset, l.StartOffset()))
		if l.LatestEpoch() < c.LeaderEpoch || epoch >= 0 && epoch < c.LeaderEpoch {
			old = append(old, producer)
		}
	}
	return old
}

func openTxnOf(p log.ProducerState) metadata.OpenTxn {
	return metadata.OpenTxn{ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch}
}
