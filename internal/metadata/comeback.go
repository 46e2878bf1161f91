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
	Earlier    []TrashStay // the stays in the trash before that one, the oldest first
}

// maxStays is how many stays in the trash a topic remembers.
const maxStays = 32

// Stays returns the latest stays in the trash, the oldest first. c may be nil.
func (c *Comeback) Stays() []TrashStay {
	if c == nil {
		return nil
	}
	kept := c.Earlier[max(len(c.Earlier)+1-maxStays, 0):]
	return slices.Concat(kept, []TrashStay{{Name: c.FormerName, DeletedMs: c.DeletedMs, RestoredMs: c.RestoredMs}})
}

// PauseMs returns how long the retention pauses after the restore: for the time in the trash, and for what was left of an earlier pause.
func (c *Comeback) PauseMs() int64 {
	var endMs int64
	for _, stay := range c.Stays() {
		leftMs := max(endMs-stay.DeletedMs, 0)
		endMs = stay.RestoredMs + (stay.RestoredMs - stay.DeletedMs) + leftMs
	}
	return endMs - c.RestoredMs
}

// StaysOf returns the stays of a topic in the trash, also one that has not ended.
func (i *Image) StaysOf(id UUID) []TrashStay {
	if t := i.TopicByID(id); t != nil {
		return t.Comeback.Stays()
	}
	if t := i.Trashed(id); t != nil {
		return slices.Concat(t.Earlier, []TrashStay{{Name: t.Name, DeletedMs: t.DeletedMs}})
	}
	return nil
}

// KeptPartition returns a partition of a topic that exists or is in the trash, or nil.
func (i *Image) KeptPartition(id UUID, index int32) *Partition {
	if t := i.TopicByID(id); t != nil {
		return i.Partition(t.Name, index)
	}
	return i.Trashed(id).Partition(index)
}

// MaxTxnEnds bounds the ends of transactions that a partition remembers.
const MaxTxnEnds = 10_000

// PartitionComeback is what a partition needs to continue after its time in the trash.
type PartitionComeback struct {
	LeaderEpoch int32    // all records from before the deletion have a lower one
	Pending     bool     // no replica has led since the deletion
	TxnEnds     []TxnEnd // the markers that it has missed, at most one for each producer
	// EndsLost says that a transaction which is open in the log may have ended without an entry in TxnEnds. The next marker of its producer
	// would then be that of another transaction, so the leader does not wait for one.
	EndsLost bool
}

// DoubtEnds is for a log that may end in other transactions than those of TxnEnds. No image may have c yet.
func (c *PartitionComeback) DoubtEnds() {
	c.EndsLost = true
	c.TxnEnds = slices.Clone(c.TxnEnds)
	for i, end := range c.TxnEnds {
		c.TxnEnds[i] = end.inDoubt()
	}
}

// inDoubt returns an end that cannot commit another transaction of its producer. Only from version 2 on does the epoch tell them apart.
func (e TxnEnd) inDoubt() TxnEnd {
	e.Commit = e.Commit && e.TransactionVersion >= 2
	return e
}

// addEnd keeps the first end of each producer: its later transactions have written to another topic of the same name.
func (c *PartitionComeback) addEnd(end TxnEnd) {
	if _, known := c.TxnEnd(end.ProducerID); known {
		return
	}
	if c.EndsLost {
		end = end.inDoubt()
	}
	c.TxnEnds = append(slices.Clip(c.TxnEnds), end)
	c.EndsLost = c.EndsLost || len(c.TxnEnds) >= MaxTxnEnds
}

func comebackOf(r *PartitionRecord) *PartitionComeback {
	if r.ComebackEpoch == 0 {
		return nil
	}
	return &PartitionComeback{LeaderEpoch: r.ComebackEpoch, Pending: r.ComebackPending, TxnEnds: r.TxnEnds, EndsLost: r.EndsLost}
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
		cameBack := now.Comeback != nil && !slices.Equal(old.Comeback.Stays(), now.Comeback.Stays())
		if cameBack {
			removal.DeletedMs = now.Comeback.DeletedMs
		}
		if cameBack || now.Name != old.Name {
			_ = d.deleteTopic(removal) // the topic exists, so this cannot fail
		}
	}
	return d
}
