package replica

import (
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// This file finds the transactions that have been open in a log since before its time in the trash, a recovery of the metadata, or
// an election that is not known to be clean.

// openTxn is a transaction that is open in a log.
type openTxn struct {
	log.ProducerState
	firstEpoch int32 // the leader epoch of its first record; a later one if the log has forgotten that
}

// openTransactions returns nothing for a partition that can lack no marker. l and mp may be nil.
func openTransactions(l *log.Log, mp *metadata.Partition) (open []openTxn) {
	if l == nil || mp == nil || max(mp.PresentSince(), mp.CleanSince()) == 0 {
		return nil
	}
	for _, producer := range l.OpenTransactionsBelow(l.EndOffset()) {
		first := l.EpochForOffset(max(producer.CurrentTxnStartOffset, l.StartOffset()))
		if first < 0 {
			first = max(l.LatestEpoch(), 0)
		}
		open = append(open, openTxn{producer, first})
	}
	return open
}

func (t openTxn) precedes(leaderEpoch int32) bool { return t.firstEpoch < leaderEpoch }

// entry returns the transaction as the metadata lists it.
func (t openTxn) entry(c *metadata.PartitionComeback) metadata.OpenTxn {
	if t.precedes(c.DoubtedEpoch) {
		return metadata.OpenTxn{ProducerID: t.ProducerID, ProducerEpoch: metadata.EpochInDoubt}
	}
	return metadata.OpenTxn{ProducerID: t.ProducerID, ProducerEpoch: t.ProducerEpoch}
}

// beginEpoch stores the start of a leader epoch. In a restored partition it then writes the markers that were missed. That comes before
// any record of a client, which would otherwise become a part of its producer's old transaction.
func (p *Partition) beginEpoch(l *log.Log, mp *metadata.Partition) ([]*Doubt, error) {
	open := openTransactions(l, mp) // first, because a log without records keeps only its latest epoch
	if err := l.AssignEpoch(mp.LeaderEpoch, l.EndOffset()); err != nil {
		return nil, err
	}
	if len(open) > 0 && p.waitFor(l, mp) != nil {
		return nil, nil // the remote tier may have records at these offsets, so the markers wait for resume
	}
	return p.appendMissedMarkers(l, mp, open, mp.LeaderEpoch)
}

// appendMissedMarkers ends the transactions whose results the metadata has. It returns those that may have missed a marker without that.
// After the trash, the controller has elected a leader with such a one only because the operator has accepted the loss.
func (p *Partition) appendMissedMarkers(l *log.Log, mp *metadata.Partition, open []openTxn, leaderEpoch int32) (doubts []*Doubt, _ error) {
	for _, t := range open {
		result, writtenAs := metadata.TxnRunning, p.topic
		if c := mp.Comeback; c != nil && t.precedes(c.LeaderEpoch) {
			result, writtenAs = c.Result(t.entry(c)), c.WrittenAs
		}
		fromTrash := result == metadata.TxnUnknown || writtenAs != p.topic
		mayBeOlder := t.CurrentTxnStartOffset < l.StartOffset() // than firstEpoch says
		mayBeSkipped := fromTrash || t.precedes(mp.RecoveredEpoch) || mayBeOlder && mp.PresentSince() > 0
		switch {
		case result == metadata.TxnCommitted, result == metadata.TxnAborted:
			end, _ := mp.Comeback.TxnEnd(t.ProducerID)
			marker := log.Marker{ProducerID: t.ProducerID, ProducerEpoch: end.ProducerEpoch, CoordinatorEpoch: max(t.CoordinatorEpoch, 0), Commit: end.Commit}
			if _, err := l.AppendMarker(marker, leaderEpoch); err != nil {
				return nil, err
			}
		case mayBeSkipped, mayBeOlder, t.precedes(mp.CleanSince()):
			doubts = append(doubts, &Doubt{
				Partition: p, Producer: t.ProducerState, WrittenAs: writtenAs, FirstEpoch: t.firstEpoch, MayBeSkipped: mayBeSkipped, FromTrash: fromTrash,
			})
		}
	}
	return doubts, nil
}
