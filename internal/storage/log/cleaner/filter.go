package cleaner

import (
	"fmt"
	"math"

	"gregor/internal/protocol/record"
)

// Producer describes an active producer, whose last batch compaction must keep.
type Producer struct {
	Epoch int16
	// LastOffset is the last offset of the producer's last data batch. Compaction must keep that
	// batch. If there is none, LastOffset is -1, and compaction instead keeps the transaction
	// markers of the producer's current epoch.
	LastOffset int64
}

// Filter removes obsolete records from batches. It must see the batches in order, from the start of
// the log.
type Filter struct {
	Map          *OffsetMap
	Transactions *Transactions
	Producers    map[int64]Producer // Producers holds the active producers by id.

	NowMs             int64
	DeleteRetentionMs int64 // delete.retention.ms: how long tombstones and markers are kept
	Level             int   // Level is the compression level, or 0 for the codec's default.

	Stats Stats

	builder *record.Builder
	keep    []bool // keep[i] is true if record i of the current batch is kept.
}

// Stats counts the records that a compaction has processed.
type Stats struct {
	ReadRecords, KeptRecords int64
	InvalidRecords           int64 // InvalidRecords counts the records removed for having no key.
}

// Batch filters one batch. It returns b if nothing changes, nil if nothing remains, and otherwise a
// new batch with the same offsets, which is valid until the next call. It returns an error if the
// records cannot be decoded.
func (f *Filter) Batch(b record.Batch) (record.Batch, error) {
	discard, emptyMarker := false, false
	if b.IsControl() {
		ended, err := f.Transactions.Ended(b)
		if err != nil {
			return nil, err
		}
		// Do not remove a transaction marker as soon as all its records are gone. A consumer that
		// has read those records must still see whether they were committed. So the marker first
		// gets a delete horizon, like a tombstone.
		emptyMarker = ended
		discard = ended && b.HasDeleteHorizon() && b.BaseTimestamp() <= f.NowMs
	} else {
		discard = f.Transactions.RolledBack(b)
	}
	keepEmpty := b.HasProducerID() && f.lastOfProducer(b)
	if discard {
		f.Stats.ReadRecords += int64(max(b.NumRecords(), 0))
		if keepEmpty {
			return b.Emptied(), nil
		}
		return nil, nil
	}
	return f.rest(b, emptyMarker, keepEmpty)
}

// Release frees the buffers, which are as large as the largest batch after decompression. The
// filter remains usable.
func (f *Filter) Release() { f.builder, f.keep = nil, nil }

// lastOfProducer reports whether b must be kept to preserve an active producer's last sequence
// number or epoch.
func (f *Filter) lastOfProducer(b record.Batch) bool {
	p, known := f.Producers[b.ProducerID()]
	switch {
	case !known:
		return false
	case p.LastOffset >= 0:
		return b.LastOffset() == p.LastOffset
	}
	return b.IsControl() && b.ProducerEpoch() == p.Epoch
}

// rest filters the individual records of a batch that is not discarded as a whole.
func (f *Filter) rest(b record.Batch, emptyMarker, keepEmpty bool) (record.Batch, error) {
	kept, tombstones, last := 0, false, b.BaseOffset()-1
	f.keep = f.keep[:0]
	for r, err := range b.Records() {
		if err != nil {
			return nil, err
		}
		if r.Offset <= last || r.Offset > b.LastOffset() {
			return nil, fmt.Errorf("%w: batch at offset %d: a record at %d after one at %d",
				record.ErrCorrupt, b.BaseOffset(), r.Offset, last)
		}
		last = r.Offset
		keep := b.IsControl() || f.keeps(b, &r)
		if keep {
			kept++
			tombstones = tombstones || r.Value == nil
		}
		f.keep = append(f.keep, keep)
	}
	read := len(f.keep)
	f.Stats.ReadRecords += int64(read)
	f.Stats.KeptRecords += int64(kept)
	newHorizon := (tombstones || emptyMarker) && !b.HasDeleteHorizon()
	switch {
	case kept == 0 && keepEmpty && read == 0:
		return b, nil
	case kept == 0 && keepEmpty:
		return b.Emptied(), nil
	case kept == 0:
		return nil, nil
	case kept == read && !newHorizon:
		return b, nil
	}
	return f.rebuild(b, newHorizon)
}

// keeps reports whether compaction keeps a record.
func (f *Filter) keeps(b record.Batch, r *record.Record) bool {
	if r.Offset > f.Map.LastOffset() {
		return true
	}
	if r.Key == nil {
		f.Stats.InvalidRecords++
		return false
	}
	if f.Map.Superseded(r.Key, r.Offset) {
		return false
	}
	return r.Value != nil || !b.HasDeleteHorizon() || f.NowMs < b.BaseTimestamp()
}

// rebuild returns a copy of b that has only the records that survive compaction. The copy keeps the
// last offset of b, because the producer's last sequence number is computed from it. It also keeps
// the other attributes, but gets a new delete horizon if newHorizon is true.
func (f *Filter) rebuild(b record.Batch, newHorizon bool) (record.Batch, error) {
	o := b.BuilderOptions()
	o.Level = f.Level
	if newHorizon {
		o.DeleteHorizon, o.DeleteHorizonMs = true, f.NowMs+min(f.DeleteRetentionMs, math.MaxInt64-f.NowMs)
	}
	if f.builder == nil {
		f.builder = record.NewBuilder(o)
	} else {
		f.builder.Reset(o)
	}
	i := 0
	for r, err := range b.Records() {
		if err != nil {
			return nil, err
		}
		if f.keep[i] {
			f.builder.AppendRecord(r)
		}
		i++
	}
	f.builder.ReachTo(b.LastOffset())
	return f.builder.BuildShared(), nil
}
