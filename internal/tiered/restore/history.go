package restore

import (
	"bytes"
	"cmp"
	"errors"
	"iter"
	"slices"

	"gregor/internal/protocol/record"
	"gregor/internal/registry/subjects"
	"gregor/internal/tiered/backup"
)

const (
	// maxBatchBytes limits the decompressed size of a batch. The schema registry has the same
	// limit.
	maxBatchBytes = 64 << 20
)

var errOtherHistories = errors.New("the topics come from clusters that had different schemas; restore those of one cluster with --topic")

// history contains the records of the schemas topic. The end field is the offset after the last
// batch.
type history struct {
	records []record.Record // sorted by offset; omits the records that a registry ignores
	end     int64
}

func historyOf(batches []byte) (*history, error) {
	h := &history{}
	for len(batches) > 0 {
		batch, rest, err := record.Next(batches)
		if err != nil {
			return nil, err
		}
		h.add(batch)
		batches = rest
	}
	return h, nil
}

// add appends the records of a batch. Like the registry, it skips markers, records without a key,
// and the undecodable rest of a batch.
func (h *history) add(batch record.Batch) {
	h.end = batch.NextOffset()
	if batch.IsControl() {
		return
	}
	for r, err := range batch.RecordsWithin(maxBatchBytes) {
		if err != nil {
			return
		}
		if r.Key != nil && string(r.Key) != subjects.NoopKey {
			h.records = append(h.records, record.Record{
				Offset: r.Offset, Timestamp: r.Timestamp, Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value),
			})
		}
	}
}

func (h *history) find(offset int64) (index int, found bool) {
	return slices.BinarySearchFunc(h.records, offset, func(r record.Record, offset int64) int { return cmp.Compare(r.Offset, offset) })
}

// from yields one record for every offset, starting at the given one. It fills the gaps left by
// compaction with NOOP records. Each record must keep its offset, because a record written by
// Redpanda is valid only at the offset stored in its key.
func (h *history) from(first int64) iter.Seq[record.Record] {
	return func(yield func(record.Record) bool) {
		next, _ := h.find(first)
		offset := first
		for _, r := range h.records[next:] {
			for ; offset < r.Offset; offset++ {
				if !yield(record.Record{Offset: offset, Timestamp: r.Timestamp, Key: []byte(subjects.NoopKey)}) {
					return
				}
			}
			if !yield(r) {
				return
			}
			offset++
		}
	}
}

// countFrom returns the number of records at or after offset.
func (h *history) countFrom(offset int64) int {
	next, _ := h.find(offset)
	return len(h.records) - next
}

// isRestoreOf reports whether the schemas topic h was restored from the schemas topic origin. The
// two need not be equal: the restore may be unfinished, or h may have grown and been compacted
// since. For the offsets that both cover, two conditions must hold:
//   - Every record of h is in origin.
//   - Every record of origin is in h, unless it is a tombstone, or h has a later record with the
//     same key.
//
// When in doubt, isRestoreOf returns false.
func (h *history) isRestoreOf(origin *history) bool {
	lastOffsets := map[string]int64{}
	for _, r := range h.records {
		if origin.countFrom(r.Offset) > 0 && !origin.has(r) {
			return false
		}
		lastOffsets[string(r.Key)] = r.Offset
	}
	return !slices.ContainsFunc(origin.records, func(r record.Record) bool {
		last, hasKey := lastOffsets[string(r.Key)]
		return r.Offset < h.end && r.Value != nil && (!hasKey || last < r.Offset)
	})
}

// deletesFrom reports whether there is a tombstone at or after offset.
func (h *history) deletesFrom(offset int64) bool {
	next, _ := h.find(offset)
	return slices.ContainsFunc(h.records[next:], func(r record.Record) bool { return r.Value == nil })
}

func (h *history) has(r record.Record) bool {
	i, found := h.find(r.Offset)
	return found && bytes.Equal(h.records[i].Key, r.Key) && bytes.Equal(h.records[i].Value, r.Value)
}

// schemasSource is a backup of the schemas topic, written by a cluster that used the remote store
// earlier.
type schemasSource struct {
	saved   *backup.SavedSchemas
	history *history
	needed  bool // at least one topic to restore comes from the cluster that saved these schemas
	// isLater is true if the backup is newer than the restore time, Options.At. Such a backup may
	// be used only if it adds schemas and deletes none.
	isLater bool
}

// chooseSource selects which backup of the schemas topic to restore. Several clusters may have used
// the remote store one after another, and sources has their backups, oldest first. The list begins
// with the oldest cluster that has a topic to be restored.
//
// A later cluster's backup is chosen only if that cluster took over the earlier cluster's whole
// schemas topic. A cluster that took over only a part, or started again from schema id 1, could
// lack schemas that the earlier cluster's records use.
func chooseSource(sources []schemasSource) (schemasSource, error) {
	chosen := sources[0]
	for _, later := range sources[1:] {
		continues := later.history.isRestoreOf(chosen.history)
		if !continues && later.needed {
			return chosen, errOtherHistories
		}
		takesAway := later.isLater && later.history.deletesFrom(chosen.history.end)
		if continues && !takesAway && chosen.history.countFrom(later.history.end) == 0 {
			chosen = later
		}
	}
	return chosen, nil
}
