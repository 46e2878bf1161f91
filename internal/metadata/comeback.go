package metadata

import (
	"math"
	"slices"
)

// Comeback describes the restore of a topic from the trash.
type Comeback struct {
	FormerName   string // under which it was deleted
	RestoredMs   int64
	PauseMs      int64    // of retention.ms after the restore: the time in the trash, and what was left of an earlier pause
	EarlierNames []string // under which it was deleted before that
}

// Names returns each name under which the topic was deleted. An older release may have copied segments under any of them. c may be nil.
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

// PartitionComeback is what a partition needs to continue after its time in the trash. comeback_transactions.go explains most fields.
type PartitionComeback struct {
	LeaderEpoch int32 // all records from before the deletion have a lower one
	Pending     bool  // no replica has led since the deletion

	WrittenAs    string    // the name of the topic under which its open transactions know it
	Unlisted     []int32   // the brokers that may have all records, and have no entry in TxnLists yet
	TxnLists     []TxnList // the transactions that are open in each log
	TxnEnds      []TxnEnd  // the markers that the partition has missed, at most one for each producer
	EndsLost     bool      // a transaction may have ended without an entry in TxnEnds
	DoubtedEpoch int32     // a transaction from before this leader epoch may have ended before the deletion
	LossAccepted bool      // the operator lets the first leader abort the transactions whose result is unknown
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

// IsComingBack reports whether a partition has had no leader since it went into the trash.
func (p *Partition) IsComingBack() bool { return p.Comeback != nil && p.Comeback.Pending }

// ComesBackWith reports whether the partition is coming back, and a broker's replica had all its records at the deletion.
func (p *Partition) ComesBackWith(broker int32) bool {
	d, found := p.Departure(broker)
	return p.IsComingBack() && found && !d.Behind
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
		cameBack := now.Comeback != nil && (old.Comeback == nil || old.Comeback.RestoredMs != now.Comeback.RestoredMs)
		if cameBack || now.Name != old.Name {
			removal := &RemoveTopicRecord{TopicID: old.ID, ExpiresMs: math.MaxInt64}
			_ = d.deleteTopic(removal)       // the topic exists, so this cannot fail
			d.ownTrashed(old.ID).Held = true // it is live, so a full disk must not take it
		}
	}
	return d
}
