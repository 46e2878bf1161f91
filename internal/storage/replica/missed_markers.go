package replica

import (
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/producer"
)

// A log may lack the commit or abort marker of a transaction after any of these events:
//   - The topic was deleted, and later restored from the trash.
//   - The cluster metadata was recovered after a loss.
//   - The partition had an unclean election.
//
// A new leader therefore examines the open transactions that began before the event.

// openTxn is a transaction that is open in a log.
type openTxn struct {
	producer.State
	// firstEpoch is the leader epoch of the transaction's first record, or a later epoch if that
	// record was deleted.
	firstEpoch int32
}

// openTransactions returns the open transactions of a log, so that they can be checked for missing
// markers. It returns nil if the partition has never had an event that can lose a marker, such as
// an unclean election. It also returns nil while the topic follows a source, which sends all
// markers. l, mp and mirrored may be nil.
func openTransactions(l *log.Log, mp *metadata.Partition, mirrored *metadata.Mirrored) (open []openTxn) {
	if l == nil || mp == nil || mirrored.Follows() || mirrored == nil && max(mp.PresentSince(), mp.CleanSince()) == 0 {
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

// entry converts t to an entry in the metadata's list of open transactions for a deleted topic. If
// t may have lost its marker even before the deletion, the entry has the producer epoch
// metadata.EpochInDoubt, which means that its outcome is unknown.
func (t openTxn) entry(c *metadata.PartitionComeback) metadata.OpenTxn {
	if t.precedes(c.DoubtedEpoch) {
		return metadata.OpenTxn{ProducerID: t.ProducerID, ProducerEpoch: metadata.EpochInDoubt}
	}
	return metadata.OpenTxn{ProducerID: t.ProducerID, ProducerEpoch: t.ProducerEpoch}
}

// beginEpoch stores the start offset of a leader epoch. If the topic was deleted and restored, it
// also writes the transaction markers that the log missed while the topic was deleted. It returns
// the transactions that may have missed a marker, but whose outcome is unknown.
//
// It must run before any client appends. Without the marker, a producer's new records would become
// part of its old transaction.
func (p *Partition) beginEpoch(l *log.Log, mp *metadata.Partition, mirrored *metadata.Mirrored) ([]*Doubt, error) {
	// Call openTransactions first, because it looks up the leader epoch in which each transaction
	// began. AssignEpoch discards those epochs if the log has no records.
	open := openTransactions(l, mp, mirrored)
	if err := l.AssignEpoch(mp.LeaderEpoch, l.EndOffset()); err != nil {
		return nil, err
	}
	if len(open) > 0 && p.waitFor(l, mp) != nil {
		// This leader must first compare its log with the remote store, which may already have
		// records at the next offsets. The missing transaction markers are appended after that.
		return nil, nil
	}
	return p.appendMissedMarkers(l, mp, mirrored, open, mp.LeaderEpoch)
}

// appendMissedMarkers writes the commit or abort marker for each open transaction whose outcome is
// stored in the cluster metadata. It returns the other transactions that may have missed their
// markers, so that a coordinator can be asked about them.
//
// If a deleted topic was restored, all outcomes are normally known here. The controller elects a
// leader despite unknown outcomes only if the operator has accepted the possible loss.
func (p *Partition) appendMissedMarkers(
	l *log.Log, mp *metadata.Partition, mirrored *metadata.Mirrored, open []openTxn, leaderEpoch int32,
) (doubts []*Doubt, _ error) {
	open, err := p.abortThoseOfSource(l, mirrored, open, leaderEpoch)
	if err != nil {
		return nil, err
	}
	for _, t := range open {
		result, writtenAs := metadata.TxnRunning, p.topic
		if c := mp.Comeback; c != nil && t.precedes(c.LeaderEpoch) {
			result, writtenAs = c.Result(t.entry(c)), c.WrittenAs
		}
		fromTrash := result == metadata.TxnUnknown || writtenAs != p.topic
		// t.firstEpoch comes from the records that are still in the log. If the transaction's first
		// record was deleted, the transaction may have begun in an earlier leader epoch.
		mayBeOlder := t.CurrentTxnStartOffset < l.StartOffset()
		mayBeSkipped := fromTrash || t.precedes(mp.RecoveredEpoch) || mayBeOlder && mp.PresentSince() > 0
		switch {
		case result == metadata.TxnCommitted, result == metadata.TxnAborted:
			end, _ := mp.Comeback.TxnEnd(t.ProducerID)
			marker := log.Marker{
				ProducerID:       t.ProducerID,
				ProducerEpoch:    end.ProducerEpoch,
				CoordinatorEpoch: max(t.CoordinatorEpoch, 0),
				Commit:           end.Commit,
			}
			if _, err := l.AppendMarker(marker, leaderEpoch); err != nil {
				return nil, err
			}
		case mayBeSkipped, mayBeOlder, t.precedes(mp.CleanSince()):
			doubts = append(doubts, &Doubt{
				Partition: p, Producer: t.State, WrittenAs: writtenAs,
				FirstEpoch: t.firstEpoch, MayBeSkipped: mayBeSkipped, FromTrash: fromTrash,
			})
		}
	}
	return doubts, nil
}
