package metadata

import (
	"math"
	"slices"
)

// Comeback describes the restore of a topic from the trash.
type Comeback struct {
	FormerName string // under which it was deleted
	DeletedMs  int64
	RestoredMs int64
}

// PartitionComeback is what a partition needs to continue after its time in the trash.
type PartitionComeback struct {
	LeaderEpoch int32    // all records from before the deletion have a lower one
	Pending     bool     // no replica has led since the deletion
	TxnEnds     []TxnEnd // the markers that it has missed, at most one for each producer
}

func comebackOf(r *PartitionRecord) *PartitionComeback {
	if r.ComebackEpoch == 0 {
		return nil
	}
	return &PartitionComeback{LeaderEpoch: r.ComebackEpoch, Pending: r.ComebackPending, TxnEnds: r.TxnEnds}
}

// IsComingBack reports whether a partition has had no leader since it went into the trash.
func (p *Partition) IsComingBack() bool { return p.Comeback != nil && p.Comeback.Pending }

// ComesBackWith reports whether the partition is coming back, and a broker's replica had all its records at the deletion.
func (p *Partition) ComesBackWith(broker int32) bool {
	d, found := p.Departure(broker)
	return p.IsComingBack() && found && !d.Behind
}

// TxnEnd returns how the transaction has ended that a producer had open at the deletion. c may be nil.
func (c *PartitionComeback) TxnEnd(producerID int64) (end TxnEnd, known bool) {
	if c == nil {
		return end, false
	}
	i := slices.IndexFunc(c.TxnEnds, func(e TxnEnd) bool { return e.ProducerID == producerID })
	if i < 0 {
		return end, false
	}
	return c.TxnEnds[i], true
}

// MissedTrash returns the delta that puts those topics of base into the trash which a snapshot shows to have been restored since. It must
// be published before [DeltaBetween], because no delta can give a topic another name.
func MissedTrash(base, snapshot *Image) *Delta {
	d := NewDelta(base)
	for old := range base.Topics() {
		now := snapshot.TopicByID(old.ID)
		if now == nil {
			continue
		}
		removal := &RemoveTopicRecord{TopicID: old.ID, ExpiresMs: math.MaxInt64}
		cameBack := now.Comeback != nil && (old.Comeback == nil || *old.Comeback != *now.Comeback)
		if cameBack {
			removal.DeletedMs = now.Comeback.DeletedMs
		}
		if cameBack || now.Name != old.Name {
			_ = d.deleteTopic(removal) // the topic exists, so this cannot fail
		}
	}
	return d
}
