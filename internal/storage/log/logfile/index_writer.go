package logfile

import (
	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
)

// IndexProgress decides which batches of a segment get an entry in its indexes.
type IndexProgress struct {
	MaxTs      TimeEntry // the largest timestamp and the last offset of its batch; timestamp -1 if none
	SinceIndex int       // bytes since the last entry
}

// Count accounts for the next batch of a segment with the given base offset. It returns the batch's
// relative last offset. due is true if the batch should be indexed, because more than interval
// bytes have passed since the last indexed batch.
func (x *IndexProgress) Count(b record.Batch, sizeBytes int, base int64, interval int) (last int32, due bool) {
	last = int32(b.LastOffset() - base)
	if ts := b.MaxTimestamp(); ts > x.MaxTs.TimestampMs {
		x.MaxTs = TimeEntry{ts, last}
	}
	due = x.SinceIndex > interval
	if due {
		x.SinceIndex = 0
	}
	x.SinceIndex += sizeBytes
	return last, due
}

// IndexWriter writes the offset index and the time index for a segment of the metadata log. Only
// Apache Kafka and its tools read these indexes. They are not synced, because they are rebuilt
// whenever gregor opens the segment.
type IndexWriter struct {
	base        int64
	offsets     OffsetIndex // offsets keeps only the last entry in memory.
	times       TimeIndex   // times keeps only the last entry in memory.
	offsetsFile vfs.File
	timesFile   vfs.File
	offsetsSize int64
	timesSize   int64
	IndexProgress
}

// indexIntervalBytes is index.interval.bytes of the metadata log.
const indexIntervalBytes = 4096

// CreateIndexes creates empty index files in dir for the segment with the given base offset.
func CreateIndexes(fsys vfs.FS, dir string, base int64) (*IndexWriter, error) {
	w := &IndexWriter{base: base}
	w.MaxTs.TimestampMs = -1
	var err error
	if w.offsetsFile, err = fsys.Create(SegmentPath(dir, base, IndexSuffix)); err != nil {
		return nil, err
	}
	if w.timesFile, err = fsys.Create(SegmentPath(dir, base, TimeIndexSuffix)); err != nil {
		_ = w.offsetsFile.Close()
		return nil, err
	}
	return w, nil
}

// Add indexes the next batch, which begins at position. b may be only the batch's header.
func (w *IndexWriter) Add(b record.Batch, sizeBytes int, position int64) error {
	last, due := w.Count(b, sizeBytes, w.base, indexIntervalBytes)
	if !due {
		return nil
	}
	w.offsets.Add(last, int32(position))
	w.times.Add(w.MaxTs.TimestampMs, w.MaxTs.Offset)
	return w.write()
}

// Seal ends the time index with the largest timestamp of the segment.
func (w *IndexWriter) Seal() error {
	w.times.Add(w.MaxTs.TimestampMs, w.MaxTs.Offset)
	return w.write()
}

// write appends the new entries to the files.
func (w *IndexWriter) write() error {
	if b := w.offsets.Encode(nil, w.offsets.Written); len(b) > 0 {
		if _, err := w.offsetsFile.WriteAt(b, w.offsetsSize); err != nil {
			return err
		}
		w.offsetsSize += int64(len(b))
		w.offsets.Entries = append(w.offsets.Entries[:0], w.offsets.Entries[len(w.offsets.Entries)-1])
		w.offsets.Written = 1
	}
	if b := w.times.Encode(nil, w.times.Written); len(b) > 0 {
		if _, err := w.timesFile.WriteAt(b, w.timesSize); err != nil {
			return err
		}
		w.timesSize += int64(len(b))
		w.times.Entries = append(w.times.Entries[:0], w.times.Last())
		w.times.Written = 1
	}
	return nil
}

// Reset empties the indexes after the segment was truncated. That is safe, because entries only
// speed up searches.
func (w *IndexWriter) Reset() error {
	*w = IndexWriter{base: w.base, offsetsFile: w.offsetsFile, timesFile: w.timesFile}
	w.MaxTs.TimestampMs = -1
	for _, f := range []vfs.File{w.offsetsFile, w.timesFile} {
		if err := f.Truncate(0); err != nil {
			return err
		}
	}
	return nil
}

// Close closes the files.
func (w *IndexWriter) Close() {
	_ = w.offsetsFile.Close()
	_ = w.timesFile.Close()
}
