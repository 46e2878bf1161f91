package feed

import (
	"fmt"
	"maps"
	"slices"

	"gregor/internal/base/health"
	"gregor/internal/base/wake"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

const (
	noEpoch = -1
	// maxBatchRecordBytes limits the size of a batch after decompression. Brokers write batches of
	// a few kilobytes.
	maxBatchRecordBytes = 16 << 20
)

// shard is the state read from one partition of __remote_log_metadata. Its fetcher writes the
// fields under Feed.mu, and may read them without the lock. The exceptions are leaderEpoch, failure
// and state, which other goroutines also modify.
type shard struct {
	index    int32
	state    catalog.State
	position int64     // the offset of the next record
	last     batchMark // the batch before position; the zero value if it is not known

	leaderEpoch int32 // the partition's leader epoch in the current metadata
	// leader is the broker against whose log the records read so far were last verified.
	leader int32
	// leaderSince is the leader epoch in which the records read so far were last verified against
	// the leader's log, or noEpoch.
	leaderSince int32
	loaded      bool  // the partition was read to its end at least once
	failure     error // the current read error, if any
	skipped     int   // number of unusable records since the broker started

	missed span // offsets that were deleted before they were read; see settleMissed
	// trimmed is the offset below which the partition's records were deleted on purpose. A broker
	// announces each such deletion with a special record.
	trimmed int64
}

// span is the offset range [from, to). The zero value is empty.
type span struct{ from, to int64 }

// batchMark identifies a batch by its base offset and checksum, to detect that another batch has
// taken its place. The records contain timestamps and random ids, so the checksums would differ.
type batchMark struct {
	known bool
	base  int64
	crc   uint32
}

func markOf(b record.Batch) batchMark {
	return batchMark{known: true, base: b.BaseOffset(), crc: b.CRC()}
}

func newShard(index int32) *shard {
	return &shard{index: index, leaderEpoch: noEpoch, leaderSince: noEpoch}
}

func (s *shard) name() string { return fmt.Sprintf("%s-%d", ident.RemoteLogTopic, s.index) }

// confirmed reports whether the records that this broker has read from the partition are known to
// match the log of its current leader. The caller holds Feed.mu.
func (s *shard) confirmed() bool { return s.leaderSince != noEpoch && s.leaderSince == s.leaderEpoch }

// noteFailure sets the read error of a shard, or clears it if err is nil.
func (f *Feed) noteFailure(s *shard, err error) {
	f.mu.Lock()
	s.failure = err
	f.mu.Unlock()
	f.problems.Track(health.RemoteMetadataUnavailable, s.name(), err)
}

// changes is the set of partitions whose remote segment metadata has changed.
type changes map[tiered.Partition]struct{}

// apply applies a batch of __remote_log_metadata whose checksum has been verified.
//
// It skips unusable records, whereas Apache Kafka stops reading. Stopping would end all uploads and
// remote reads permanently, because the record stays in the topic. Skipping loses no data:
//   - If the record was about an upload, the segment does not count as uploaded, and the local data
//     stays.
//   - If the record was about a deletion, the segment is deleted again.
func (f *Feed) apply(s *shard, b record.Batch, changed changes) {
	records, skipped, firstErr := f.decode(s, b)
	f.mu.Lock()
	for _, r := range records {
		s.trimmed = max(s.trimmed, r.TrimmedBelow())
		// The record is well-formed, so an error only means an invalid state transition. Kafka also
		// ignores such records.
		if s.state.Apply(r) != nil {
			continue
		}
		f.changes++
		if s.loaded {
			changed[r.Segment.Partition] = struct{}{}
		}
	}
	s.position = b.NextOffset()
	s.last = markOf(b)
	s.skipped += skipped
	f.unsaved += len(records) + skipped
	f.read += int64(len(records) + skipped)
	f.mu.Unlock()
	if skipped == 0 {
		return
	}
	f.problems.Set(health.RemoteMetadataDamaged, s.name(), fmt.Sprintf("records skipped: %d; %v", s.skipped, firstErr))
	if s.skipped == skipped {
		f.o.Logger.Warn("skipped a record about remote segments that cannot be used; let only brokers write to the topic",
			"partition", s.name(), "error", firstErr.Error())
	}
}

// decode decodes the records of a batch at or above the shard's position. It also returns the
// number of unusable records, and the first error.
func (f *Feed) decode(s *shard, b record.Batch) (records []catalog.Record, skipped int, firstErr error) {
	if b.IsControl() {
		return nil, 0, nil
	}
	skip := func(offset int64, err error) {
		skipped++
		if firstErr == nil {
			firstErr = fmt.Errorf("offset %d: %w", offset, err)
		}
	}
	records = make([]catalog.Record, 0, min(max(b.NumRecords(), 0), 1024))
	for r, err := range b.RecordsWithin(maxBatchRecordBytes) {
		if err != nil {
			skip(b.BaseOffset(), err)
			break
		}
		if r.Offset < s.position {
			continue
		}
		decoded, err := catalog.Decode(r.Value)
		if err != nil {
			skip(r.Offset, err)
			continue
		}
		p := decoded.Segment.Partition
		home := catalog.PartitionFor(p, int32(len(f.shards)))
		if home != s.index {
			skip(r.Offset, fmt.Errorf("the records of %q belong in partition %d, so the number of partitions may have been changed",
				p, home))
			continue
		}
		records = append(records, decoded)
	}
	return records, skipped, firstErr
}

// publish is called after this broker has read and verified records from s, a partition of
// __remote_log_metadata. It wakes the goroutines that wait for the records, and announces which
// data partitions have changed.
//
// It marks s as loaded once the broker has read up to end, the leader's log end offset.
func (f *Feed) publish(s *shard, end int64, changed changes) {
	becameLoaded := !s.loaded && s.position >= end
	partitions := slices.Collect(maps.Keys(changed))
	f.update(func() {
		if becameLoaded {
			s.loaded = true
			partitions = s.state.Partitions()
		}
		if f.worthSaving() {
			wake.Up(f.saveDue)
		}
	})
	f.announce(partitions)
	if becameLoaded && f.o.Loaded != nil {
		f.o.Loaded()
	}
}

// restart is called when a partition of __remote_log_metadata has lost records that this broker had
// already read. It discards everything learned from that partition. Otherwise the broker could
// delete local segments because of uploads that no other broker knows about.
func (f *Feed) restart(s *shard, reason string) {
	f.o.Logger.Error("records about remote segments are lost, so this broker reads the topic again; run gregor tiered check",
		"partition", s.name(), "read_up_to", s.position, "reason", reason)
	f.problems.Set(health.RemoteMetadataDamaged, s.name(), "records that this broker had read are lost: "+reason)
	f.forget(s)
}

// forget resets a shard, so that its partition is read again from the start.
func (f *Feed) forget(s *shard) {
	var forgotten []tiered.Partition
	f.update(func() {
		forgotten = s.state.Partitions()
		s.state = catalog.State{}
		s.position = 0
		s.last = batchMark{}
		s.leaderSince = noEpoch
		s.loaded = false
		s.missed = span{}
		s.trimmed = 0
		f.unsaved += saveAfterRecords + f.segments()
	})
	f.announce(forgotten)
}

// skipTo moves the read position in a partition of __remote_log_metadata forward to the log start
// offset. It is called when the records at the old position have been deleted, and remembers which
// offsets were missed.
func (f *Feed) skipTo(s *shard, start int64) {
	f.update(func() {
		if start > s.position {
			s.missed = span{s.position, start}
		}
		s.position = max(s.position, start)
		s.last = batchMark{}
		f.unsaved++
	})
}

// settleMissed handles records of __remote_log_metadata that were deleted before this broker read
// them. It decides whether that was deliberate or a loss, and reports whether the partition must be
// read again.
//
// A deliberate deletion is announced by a later record. So settleMissed is called only when the end
// of the partition has been reached.
func (f *Feed) settleMissed(s *shard) (again bool) {
	missed := s.missed
	if missed.to == 0 {
		return false
	}
	f.update(func() { s.missed = span{} })
	switch {
	case s.trimmed < missed.to:
		// No broker announced that it would trim the missed records, so they were lost by accident.
		// Keep the list of segments read so far, because they still exist in the remote store.
		f.o.Logger.Warn(
			"records about remote segments were deleted before this broker read them; it does not know the segments that they added",
			"partition", s.name(), "from", missed.from, "to", missed.to)
	case missed.from > 0:
		// This broker missed records that were then trimmed on purpose. They may have removed
		// remote segments that the broker still lists. Discard the list and read the partition
		// again; the remaining records describe all existing segments.
		f.forget(s)
		return true
	}
	return false
}
