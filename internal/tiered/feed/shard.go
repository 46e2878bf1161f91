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
	// maxBatchRecordBytes limits the records of a compressed batch. Brokers write batches of a few kilobytes.
	maxBatchRecordBytes = 16 << 20
)

// shard is what is known of one partition of the topic. Its fetcher changes it under Feed.mu, and may read without the lock what
// only it changes. That is all but leaderEpoch, failure and the state, which View changes too.
type shard struct {
	index    int32
	state    catalog.State
	position int64     // the offset of the next record
	last     batchMark // the batch before position; the zero value if it is not known

	leaderEpoch int32 // the one that is followed now
	leader      int32 // who has confirmed that the state is made of its records
	leaderSince int32 // and in which epoch; noEpoch if nobody has
	loaded      bool  // the end was reached once
	failure     error // why it cannot be read now
	skipped     int   // records that could not be used, since the start of the broker

	missed  span  // the records that were gone when it came to them, until it has found out why
	trimmed int64 // nobody needs the records below it, says the topic
}

// span is the offsets from one up to another. It is empty if to is 0.
type span struct{ from, to int64 }

// batchMark tells a batch from one that has replaced it. The checksum covers the timestamps, and the random ids in the records.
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

// confirmed reports whether the present leader has confirmed the state. The caller holds Feed.mu.
func (s *shard) confirmed() bool { return s.leaderSince != noEpoch && s.leaderSince == s.leaderEpoch }

// noteFailure records why a shard cannot be read, or with nil that it can.
func (f *Feed) noteFailure(s *shard, err error) {
	f.mu.Lock()
	s.failure = err
	f.mu.Unlock()
	f.problems.Track(health.RemoteMetadataUnavailable, s.name(), err)
}

// changes collects the partitions whose views have changed.
type changes map[tiered.Partition]struct{}

// apply applies a batch whose checksum is right.
//
// A record that cannot be used is skipped, although Apache Kafka stops reading there. To stop would end all copying and all remote
// reads for good, because the record stays. To skip destroys nothing: a segment that is unknown or unfinished lets no local data
// be deleted, and a segment whose deletion was missed is deleted again.
func (f *Feed) apply(s *shard, b record.Batch, changed changes) {
	records, skipped, firstErr := f.decode(s, b)
	f.mu.Lock()
	for _, r := range records {
		s.trimmed = max(s.trimmed, r.TrimmedBelow())
		// The decoder has checked the record, so an error only says that it does not fit the state. Kafka ignores it too.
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

// decode returns the records of a batch from the position of the shard on, how many it has skipped, and why the first one.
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
			skip(r.Offset, fmt.Errorf("the records of %q belong in partition %d, so the number of partitions may have been changed", p, home))
			continue
		}
		records = append(records, decoded)
	}
	return records, skipped, firstErr
}

// publish wakes those who wait for a shard whose leader has confirmed it. end is where the leader's log ended a moment ago.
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

// restart forgets a state that is made of records which the topic no longer has. To keep it would let this broker delete local
// segments whose copies no other broker knows of.
func (f *Feed) restart(s *shard, reason string) {
	f.o.Logger.Error("records about remote segments are lost, so this broker reads the topic again; run gregor tiered check",
		"partition", s.name(), "read_up_to", s.position, "reason", reason)
	f.problems.Set(health.RemoteMetadataDamaged, s.name(), "records that this broker had read are lost: "+reason)
	f.forget(s)
}

// forget has a shard read from its beginning.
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

// skipTo goes on at the start of a partition whose first records were deleted.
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

// settleMissed is called at the end of a partition. It reports whether the shard must be read again.
func (f *Feed) settleMissed(s *shard) (again bool) {
	missed := s.missed
	if missed.to == 0 {
		return false
	}
	f.update(func() { s.missed = span{} })
	switch {
	case s.trimmed < missed.to:
		// What is known stays: a segment does not cease to exist with its records.
		f.o.Logger.Warn("records about remote segments were deleted before this broker read them; it does not know the segments that they added",
			"partition", s.name(), "from", missed.from, "to", missed.to)
	case missed.from > 0:
		// The topic has all segments that exist, and the state may have others, whose deletions were trimmed.
		f.forget(s)
		return true
	}
	return false
}
