package sharestate

import (
	"slices"
	"sort"

	"gregor/internal/coordinator"
	"gregor/internal/coordinator/records"
)

const (
	storedBatchBytes = 20 // the size of a Batch in a record
	// fixedRecordBytes bounds the size of a record batch with one record, not counting the group id
	// and the state batches.
	fixedRecordBytes = 200
)

// batchesPerRecord returns how many state batches of a share partition fit into one record. The
// result is zero or negative if not even one batch fits.
func (m *Machine) batchesPerRecord(k Key) int {
	return (m.config().MaxBatchBytes - fixedRecordBytes - len(k.Group)) / storedBatchBytes
}

// isUnread reports whether no partition leader has read this share state since it was initialized.
// A leader always reads the state before it writes. So a write that arrives before any read is
// stale: it is based on the state before the initialization. The state epoch cannot always detect a
// stale write, because a recreated group reuses its epochs.
func (e *entry) isUnread() bool { return e.LeaderEpoch == Unknown }

// read returns a copy of the state for a reply. Later writes do not change the copy.
func (e *entry) read() State {
	s := e.State
	s.LeaderEpoch = max(s.LeaderEpoch, 0) // Kafka reports epoch 0 if no leader has read the state
	s.Batches = slices.Clone(s.Batches)
	return s
}

// write stores w, a change of a share partition's state. It normally appends update records. After
// UpdatesPerSnapshot updates it appends a snapshot record instead, if the whole state fits into one
// record.
func (m *Machine) write(k Key, e *entry, w State, now int64, out *effects) {
	next := e.withPosition(w)
	next.Batches = nil
	isSame := next.StartOffset == e.StartOffset && next.LeaderEpoch == e.LeaderEpoch && next.Completed == e.Completed
	if isSame && len(w.Batches) == 0 {
		return
	}
	perRecord := m.batchesPerRecord(k)
	// Count each written batch twice, because it may split a stored batch in two.
	if e.updates >= m.config().UpdatesPerSnapshot && len(e.Batches)+2*len(w.Batches) <= perRecord {
		next.Batches = mergeBatches(slices.Clone(e.Batches), w.Batches, next.StartOffset)
		out.Append(snapshot(k, next, e.nextSnapshotEpoch(), now))
		return
	}
	// The update records below need not be stored atomically. If a failure leaves only the first
	// few, the state is still valid, and the partition's leader repeats the write.
	out.Divisible = true
	if len(w.Batches) == 0 {
		out.Append(update(k, next, e.snapshotEpoch))
	}
	for next.Batches = range slices.Chunk(w.Batches, perRecord) {
		out.Append(update(k, next, e.snapshotEpoch))
	}
}

// rewrite writes the whole state of a share partition again. Once the new records are committed,
// the earlier ones can be deleted.
//
// The state may not fit into one record. The first offset ranges of the state then go into a
// partial snapshot record, and the rest into update records. To Apache Kafka, these look like an
// ordinary snapshot and ordinary updates.
//
// A failover may keep the partial snapshot but lose the updates. If that snapshot replaced the
// state, the acknowledgements in the other offset ranges would be lost. So Apply merges a partial
// snapshot into the state. It can tell the two kinds apart because only a complete snapshot raises
// the snapshot epoch.
func (m *Machine) rewrite(k Key, e *entry, now int64, out *effects) {
	perRecord := m.batchesPerRecord(k)
	if len(e.Batches) <= perRecord {
		out.Append(snapshot(k, e.State, e.nextSnapshotEpoch(), now))
		return
	}
	part := e.State
	part.Batches = e.Batches[:perRecord]
	out.Append(snapshot(k, part, e.snapshotEpoch, now))
	for part.Batches = range slices.Chunk(e.Batches[perRecord:], perRecord) {
		out.Append(update(k, part, e.snapshotEpoch))
	}
}

// isPartOf reports whether the snapshot r holds only a part of the existing state e. Such a
// snapshot is written when the state does not fit into one record. e may be nil.
func isPartOf(r *records.ShareSnapshot, e *entry) bool {
	return e != nil && len(r.Batches) > 0 && r.SnapshotEpoch == e.snapshotEpoch &&
		r.StateEpoch == e.StateEpoch && r.StartOffset == e.StartOffset
}

// nextSnapshotEpoch returns the epoch for the share partition's next snapshot, or 0 if e is nil.
func (e *entry) nextSnapshotEpoch() int32 {
	if e == nil {
		return 0
	}
	return e.snapshotEpoch + 1
}

func snapshot(k Key, s State, snapshotEpoch int32, now int64) coordinator.Record {
	return records.Encode(&records.ShareSnapshot{
		Group: k.Group, TopicID: k.TopicID, Partition: k.Partition, SnapshotEpoch: snapshotEpoch, StateEpoch: s.StateEpoch,
		LeaderEpoch: s.LeaderEpoch, StartOffset: s.StartOffset, CreatedMs: now, WrittenMs: now, Batches: s.Batches, Completed: s.Completed,
	})
}

func update(k Key, s State, snapshotEpoch int32) coordinator.Record {
	return records.Encode(&records.ShareUpdate{
		Group: k.Group, TopicID: k.TopicID, Partition: k.Partition, SnapshotEpoch: snapshotEpoch,
		LeaderEpoch: s.LeaderEpoch, StartOffset: s.StartOffset, Batches: s.Batches, Completed: s.Completed,
	})
}

func tombstone(k Key) coordinator.Record {
	return records.Tombstone(&records.ShareSnapshot{Group: k.Group, TopicID: k.TopicID, Partition: k.Partition})
}

// mergeBatches merges written batches into the stored batches, in place. It recombines only the
// stored batches between the first and the last written offset, so that a small write to a large
// state is cheap.
func mergeBatches(stored, written []Batch, start int64) []Batch {
	stored = stored[sort.Search(len(stored), func(i int) bool { return stored[i].Last >= start }):]
	if len(stored) == 0 {
		return combine(slices.Clone(written), start)
	}
	stored[0].First = max(stored[0].First, start)
	written = combine(slices.Clone(written), start)
	if len(written) == 0 {
		return stored
	}
	// Include adjacent stored batches, because they may merge with a written batch.
	from := sort.Search(len(stored), func(i int) bool { return stored[i].Last+1 >= written[0].First })
	to := sort.Search(len(stored), func(i int) bool { return stored[i].First-1 > written[len(written)-1].Last })
	return slices.Replace(stored, from, to, combine(slices.Concat(stored[from:to], written), start)...)
}
