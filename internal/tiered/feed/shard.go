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
	// maxBatchRecordBytes limits the records of a compressed batch. Brokers write batches of a few
	// kilobytes.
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
	leader      int32 // the broker whose log was last confirmed to match state
	leaderSince int32 // leader epoch of that confirmation, or noEpoch
	loaded      bool  // the partition was read to its end at least once
	failure     error // the current read error, if any
	skipped     int   // number of unusable records since the broker started

	missed  span  // offsets that were deleted before they were read; see settleMissed
	trimmed int64 // highest offset announced by a trim record
}

// span is the offset range [from, to). It is empty if to is 0.
type span struct{ from, to int64 }

// batchMark identifies a batch, so that a different batch at the same offset is detected. The
// checksum covers the timestamps and the random ids in the records.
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

// confirmed reports whether the state is known to match the current leader's log. The caller holds
// Feed.mu.
func (s *shard) confirmed() bool { return s.leaderSince != noEpoch && s.leaderSince == s.leaderEpoch }

// noteFailure sets the read error of a shard, or clears it if err is nil.
func (f *Feed) noteFailure(s *shard, err error) {
	f.mu.Lock()
	s.failure = err
	f.mu.Unlock()
	f.problems.Track(health.RemoteMetadataUnavailable, s.name(), err)
}

// changes collects the partitions whose views have changed.
type changes map[tiered.Partition]struct{}

// apply applies a batch whose checksum has been verified.
//
// It skips unusable records, whereas Apache Kafka stops reading. Stopping would end all copying and
// all remote reads permanently, because the record stays in the topic. Skipping loses no data: an
// unknown or unfinished segment never allows local data to be deleted, and a segment whose deletion
// was missed is deleted again.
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

// publish wakes the goroutines that wait for records of s, and announces the tiered partitions
// whose segments have changed. s must be known to match the leader's log. It is marked as loaded
// when it reaches end, a recent end offset of that log.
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

// restart discards a shard's state after the topic has lost records that the state was built from.
// With the old state, this broker could delete local segments whose copies no other broker knows
// about.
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

// skipTo advances a shard to the log start of its partition, after the earlier records were
// deleted.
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

// settleMissed decides whether the records that skipTo skipped were trimmed or lost. It is called
// at the end of the partition, when all trim records have been read. It reports whether the shard
// must be read again.
func (f *Feed) settleMissed(s *shard) (again bool) {
	missed := s.missed
	if missed.to == 0 {
		return false
	}
	f.update(func() { s.missed = span{} })
	switch {
	case s.trimmed < missed.to:
		// The records were lost. Keep the state, because the known segments still exist in the
		// store.
		f.o.Logger.Warn(
			"records about remote segments were deleted before this broker read them; it does not know the segments that they added",
			"partition", s.name(), "from", missed.from, "to", missed.to)
	case missed.from > 0:
		// The trimmed records may include deletions of segments that are still in the state. The
		// remaining records describe all existing segments, so start over from them.
		f.forget(s)
		return true
	}
	return false
}
