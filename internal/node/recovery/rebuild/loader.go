package rebuild

import (
	"fmt"
	"slices"

	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
)

// Loader rebuilds the cluster metadata from a snapshot and the batches of a metadata log. It
// applies as many batches as it can, and records why it had to stop.
type Loader struct {
	copy    Copy
	txn     metadata.TransactionBuffer
	delta   *metadata.Delta
	next    int64 // the offset of the next batch to apply
	epoch   int32 // the epoch of the last applied batch
	stopped bool

	runStart, runEnd int64 // the offset range of the batches since the last gap

	// Err is set if an intact record is of an unknown type, or contradicts earlier records. The
	// loaded metadata must not be used then.
	Err error
}

// NewLoader returns a loader without records.
func NewLoader(path string, kind Kind, clusterID string) *Loader {
	return &Loader{copy: Copy{Path: path, Kind: kind, ClusterID: clusterID}, delta: metadata.NewDelta(metadata.NewImage(clusterID))}
}

// Load loads the initial metadata from a snapshot. After an error it may be called with another
// snapshot.
func (l *Loader) Load(s journal.Snapshot) error {
	delta := metadata.NewDelta(metadata.NewImage(l.copy.ClusterID))
	for value, err := range s.Values {
		if err != nil {
			return err
		}
		r, err := metadata.Parse(value)
		if err == nil {
			err = delta.Apply(r.Record)
		}
		if err != nil {
			l.Err = fmt.Errorf("the snapshot at offset %d: %w", s.LastOffset, err)
			return l.Err
		}
	}
	l.delta, l.next, l.epoch = delta, s.LastOffset+1, s.Epoch
	l.copy.ChangedMs, l.copy.MarksFrom = s.TimestampMs, l.next
	return nil
}

// Commit applies the next batch of the metadata log, unless the snapshot already covers it. In both
// cases it records the batch in Copy.Marks, and the topics that the batch deletes in Copy.Deleted.
func (l *Loader) Commit(b journal.Batch) {
	if l.stopped || l.Err != nil {
		return
	}
	if b.Offset > l.next {
		l.copy.Damage = append(l.copy.Damage,
			fmt.Sprintf("the records from offset %d to %d are missing, so the later ones cannot be used", l.next, b.Offset-1))
		l.stopped = true
		return
	}
	l.mark(b)
	applies := b.Offset == l.next
	for _, value := range b.Values {
		r, err := metadata.Parse(value)
		if removal, ok := r.Record.(*metadata.RemoveTopicRecord); ok && removal.ExpiresMs == 0 {
			l.copy.Deleted = append(l.copy.Deleted, removal.TopicID)
		}
		if err == nil && applies {
			err = l.txn.Add(r.Record, l.delta.Apply)
		}
		if err != nil && applies {
			l.Err = fmt.Errorf("the batch at offset %d: %w", b.Offset, err)
			return
		}
	}
	if applies {
		l.next, l.epoch = b.LastOffset+1, b.Epoch
	}
	if applies && len(b.Values) > 0 {
		l.copy.ChangedMs = b.TimestampMs
	}
}

func (l *Loader) mark(b journal.Batch) {
	if b.Offset != l.runEnd {
		l.runStart = b.Offset
	}
	l.runEnd = b.LastOffset + 1
	if l.runEnd >= l.copy.MarksFrom {
		l.copy.MarksFrom = min(l.copy.MarksFrom, l.runStart)
	}
	mark := b.Mark()
	if len(b.Values) == 0 {
		mark.TimestampMs = 0
	}
	l.copy.Marks = append(l.copy.Marks, mark)
}

// Copy returns the metadata that was loaded. The arguments are the highest offset and epoch that
// the files mention, and the damage that was found in them.
func (l *Loader) Copy(highestOffset int64, highestEpoch int32, damage []string) *Copy {
	c := l.copy
	c.Image = l.delta.Image(l.next-1, l.epoch)
	// The image also knows the topics that were deleted before the snapshot.
	c.Deleted = slices.AppendSeq(slices.Clone(c.Deleted), c.Image.DeletedTopics())
	c.HighestOffset, c.HighestEpoch = max(highestOffset, l.next), max(highestEpoch, l.epoch)
	c.Damage = append(damage, c.Damage...)
	return &c
}
