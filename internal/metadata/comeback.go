package metadata

import (
	"math"
	"slices"
)

// Comeback describes the restore of a topic from the trash.
type Comeback struct {
	// FormerName is the name that the topic had when it was deleted.
	FormerName string
	RestoredMs int64
	// PauseMs is how long retention.ms is suspended after the restore. It is the time spent in the
	// trash, plus the remainder of any earlier pause.
	PauseMs int64
	// EarlierNames lists the names that the topic had at earlier deletions.
	EarlierNames []string
}

// Names returns the name that the topic had at each of its deletions. Apache Kafka or a release
// before 0.4.0 may have uploaded segments to the remote store under any of these names. c may be
// nil.
func (c *Comeback) Names() []string {
	if c == nil {
		return nil
	}
	names := slices.Concat(c.EarlierNames, []string{c.FormerName})
	slices.Sort(names)
	return slices.Compact(names)
}

// KeptPartition returns a partition of a topic that exists or is in the trash, or nil.
func (i *Image) KeptPartition(id UUID, index int32) *Partition {
	if t := i.TopicByID(id); t != nil {
		return i.Partition(t.Name, index)
	}
	return i.Trashed(id).Partition(index)
}

// PartitionComeback is the state that a partition needs to resume after its topic is restored from
// the trash. Most fields track the transactions that were open at the deletion;
// comeback_transactions.go explains the protocol.
type PartitionComeback struct {
	// LeaderEpoch is higher than the leader epoch of every record from before the deletion.
	LeaderEpoch int32
	// Pending is set until the partition gets its first leader after the deletion.
	Pending bool

	// WrittenAs is the topic name that the coordinators use for this partition in its open
	// transactions. A deleted topic may have been restored under a different name.
	WrittenAs string
	// Unlisted contains the brokers that have yet to report which transactions are open in their
	// replica of the deleted partition. A broker counts only if its replica may have all records.
	Unlisted []int32
	// TxnLists contains the open transactions that each broker has reported for its log.
	TxnLists []TxnList
	// TxnEnds contains the commit and abort markers that the partition has missed, at most one for
	// each producer.
	TxnEnds []TxnEnd
	// EndsLost is set if a transaction may have ended without an entry in TxnEnds.
	EndsLost bool
	// DoubtedEpoch is the last leader epoch, before the topic was deleted, at which the partition
	// may have missed transaction markers. A transaction from an earlier epoch may have ended
	// although it looks open in the log.
	DoubtedEpoch int32
	// LossAccepted is set if the operator allows the first leader after the restore to abort
	// transactions whose result is unknown.
	LossAccepted bool
}

func comebackOf(r *PartitionRecord) *PartitionComeback {
	if r.WrittenAs == nil {
		return nil
	}
	return &PartitionComeback{
		LeaderEpoch: r.ComebackEpoch, Pending: r.ComebackPending, WrittenAs: *r.WrittenAs, Unlisted: r.Unlisted,
		TxnLists: r.TxnLists, TxnEnds: r.TxnEnds, EndsLost: r.EndsLost, LossAccepted: r.LossAccepted, DoubtedEpoch: r.DoubtedEpoch,
	}
}

func (c *PartitionComeback) addTo(r *PartitionRecord) {
	r.ComebackEpoch, r.ComebackPending = c.LeaderEpoch, c.Pending
	r.WrittenAs, r.Unlisted = &c.WrittenAs, c.Unlisted
	r.TxnLists, r.TxnEnds = c.TxnLists, c.TxnEnds
	r.EndsLost, r.LossAccepted = c.EndsLost, c.LossAccepted
	r.DoubtedEpoch = c.DoubtedEpoch
}

// IsComingBack reports whether the partition's topic was deleted into the trash, and the partition
// has had no leader since then.
func (p *Partition) IsComingBack() bool { return p.Comeback != nil && p.Comeback.Pending }

// ComesBackWith reports whether a deleted partition can be restored from the given broker's
// replica. Both of these must hold:
//   - The partition has had no leader since its deletion.
//   - The replica had all committed records at the time of the deletion.
func (p *Partition) ComesBackWith(broker int32) bool {
	d, found := p.Departure(broker)
	return p.IsComingBack() && found && !d.Behind
}

// MissedTrash is used when a node skips from the image base to a newer snapshot. It finds the
// topics that were deleted and restored in between, and returns a delta that moves them into the
// trash.
//
// The caller must publish that delta before the result of [DeltaBetween]. A restore may rename a
// topic, and a single delta cannot express a rename.
func MissedTrash(base, snapshot *Image) *Delta {
	d := NewDelta(base)
	for old := range base.Topics() {
		now := snapshot.TopicByID(old.ID)
		if now == nil {
			continue
		}
		cameBack := now.Comeback != nil && (old.Comeback == nil || old.Comeback.RestoredMs != now.Comeback.RestoredMs)
		if cameBack || now.Name != old.Name {
			removal := &RemoveTopicRecord{TopicID: old.ID, ExpiresMs: math.MaxInt64}
			_ = d.deleteTopic(removal)       // the topic exists, so this cannot fail
			d.ownTrashed(old.ID).Held = true // The topic is in use again, so a full disk must not purge it.
		}
	}
	return d
}
