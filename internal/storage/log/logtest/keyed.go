package logtest

import (
	"cmp"
	"fmt"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// Keyed is one record of a KeyedLog.
type Keyed struct {
	Offset   int64
	Key      string
	Value    string // Value is empty for a tombstone.
	Producer int64  // Producer is 0 unless the record is transactional.
	aborted  bool
	decided  int64 // decided is the offset of the transaction's marker, or 0 if there is none yet.
}

func (r *Keyed) open(end int64) bool { return r.Producer > 0 && (r.decided == 0 || r.decided >= end) }

// KeyedLog is an in-memory model against which tests check a compacted log. The model itself is
// never compacted.
type KeyedLog struct {
	records []Keyed
	Start   int64
	End     int64
	Clean   int64 // Records at or above the offset Clean were never compacted.
}

// Add appends a record.
func (m *KeyedLog) Add(r Keyed) {
	r.Offset = m.End
	m.records = append(m.records, r)
	m.End++
}

// Decide appends the marker that ends a producer's transaction.
func (m *KeyedLog) Decide(producer int64, aborted bool) {
	for i := range m.records {
		if r := &m.records[i]; r.Producer == producer && r.open(m.End) {
			r.decided, r.aborted = m.End, aborted
		}
	}
	m.End++ // The marker occupies one offset.
}

// Truncate removes the records at and above end.
func (m *KeyedLog) Truncate(end int64) {
	m.End = end
	for len(m.records) > 0 && m.records[len(m.records)-1].Offset >= end {
		m.records = m.records[:len(m.records)-1]
	}
}

// ReadKeyed returns all records of a log that a consumer would see. committed selects the isolation
// level read_committed.
func ReadKeyed[S any, P slicePointer[S]](l Reader[S], committed bool, maxBytes int) (list []Keyed, err error) {
	limit := l.EndOffset()
	if committed {
		limit = l.LastStableOffset()
	}
	for offset := l.StartOffset(); offset < limit; {
		slice, txns, err := l.ReadCommitted(offset, limit, maxBytes, true)
		if err != nil {
			return nil, err
		}
		b, err := P(&slice).Bytes()
		P(&slice).Close()
		if err != nil {
			return nil, err
		}
		if len(b) == 0 {
			return list, nil // nothing is left up to the limit
		}
		slices.SortFunc(txns, func(a, b logfile.AbortedTxn) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
		aborted := map[int64]bool{}
		for len(b) > 0 {
			var batch record.Batch
			if batch, b, err = record.Next(b); err != nil {
				return nil, err
			}
			if err := batch.CheckCRC(); err != nil {
				return nil, err
			}
			for len(txns) > 0 && txns[0].FirstOffset <= batch.LastOffset() {
				aborted[txns[0].ProducerID] = true
				txns = txns[1:]
			}
			offset = batch.NextOffset()
			if batch.IsControl() {
				for r, err := range batch.Records() {
					_, kind, keyErr := record.ParseControlKey(r.Key)
					if err := cmp.Or(err, keyErr); err != nil {
						return nil, err
					}
					if kind == record.ControlAbort {
						delete(aborted, batch.ProducerID())
					}
				}
				continue
			}
			if committed && batch.IsTransactional() && aborted[batch.ProducerID()] {
				continue
			}
			for r, err := range batch.Records() {
				if err != nil {
					return nil, err
				}
				if r.Offset >= l.StartOffset() {
					list = append(list, Keyed{Offset: r.Offset, Key: string(r.Key), Value: string(r.Value)})
				}
			}
		}
	}
	return list, nil
}

// contiguous checks that each segment file in a directory ends where the next one begins.
func contiguous(fsys vfs.FS, dir string, logStart int64) error {
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return err
	}
	end := int64(-1)
	for _, e := range names {
		base, suffix, _ := logfile.ParseSegmentName(e.Name())
		if suffix != logfile.LogSuffix {
			continue
		}
		// Gaps below the log start offset are allowed, because a power failure may undo the
		// deletion of some segments and not of others.
		if end >= 0 && end != base && base > logStart {
			return fmt.Errorf("a segment ends at %d, and the next begins at %d", end, base)
		}
		end, _, err = logfile.LastBatchOf(fsys, logfile.SegmentPath(dir, base, logfile.LogSuffix))
		if err != nil {
			return err
		}
		end = max(end, base)
	}
	return nil
}

// CheckKeyed compares what a consumer of committed records sees with what was written.
func CheckKeyed[S any, P slicePointer[S]](l Reader[S], fsys vfs.FS, m *KeyedLog, maxBytes int) error {
	if l.StartOffset() != m.Start || l.EndOffset() != m.End {
		return fmt.Errorf("log from %d to %d, model from %d to %d", l.StartOffset(), l.EndOffset(), m.Start, m.End)
	}
	if err := contiguous(fsys, l.Dir(), l.StartOffset()); err != nil {
		return err
	}
	lso := l.LastStableOffset()
	written := map[int64]Keyed{}
	last := map[string]Keyed{}
	for _, r := range m.records {
		open := r.open(m.End)
		if r.Offset < m.Start || r.Offset >= lso || r.aborted && !open {
			continue
		}
		if open {
			return fmt.Errorf("offset %d of an open transaction lies below the last stable offset %d", r.Offset, lso)
		}
		written[r.Offset], last[r.Key] = r, r
	}
	got, err := ReadKeyed[S, P](l, true, maxBytes)
	if err != nil {
		return err
	}
	at := int64(-1)
	seen := map[string]Keyed{}
	for _, r := range got {
		w, ok := written[r.Offset]
		if !ok || w.Key != r.Key || w.Value != r.Value {
			return fmt.Errorf("read %+v, written was %+v (%v)", r, w, ok)
		}
		if r.Offset <= at {
			return fmt.Errorf("offset %d after %d", r.Offset, at)
		}
		at = r.Offset
		seen[r.Key] = r
		delete(written, r.Offset)
	}
	for key, w := range last {
		r, ok := seen[key]
		if ok && r.Offset != w.Offset || !ok && w.Value != "" {
			return fmt.Errorf("key %s: read %+v (%v), the last written is %+v", key, r, ok, w)
		}
	}
	for offset, w := range written {
		if offset >= m.Clean {
			return fmt.Errorf("%+v is gone, which was not to be compacted (%d)", w, m.Clean)
		}
	}
	return nil
}

// KeyedBatch builds a batch of the given records.
func KeyedBatch(id int64, epoch int16, sequence int32, transactional bool, codec record.Codec, records ...Keyed) record.Batch {
	o := record.BuilderOptions{Codec: codec, Transactional: transactional}
	if id > 0 {
		o.Producer = &record.Producer{ID: id, Epoch: epoch, BaseSequence: sequence}
	}
	b := record.NewBuilder(o)
	for _, r := range records {
		var value []byte
		if r.Value != "" {
			value = []byte(r.Value)
		}
		b.Append(EpochMs, []byte(r.Key), value)
	}
	return b.Build()
}
