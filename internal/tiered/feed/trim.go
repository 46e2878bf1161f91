package feed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	firstTrim    = time.Hour
	trimInterval = 24 * time.Hour
	// trimTimeout limits the trimming of one partition, which has to read the whole partition.
	trimTimeout = time.Hour
	// trimAge is how old a record must be before it is deleted from __remote_log_metadata. By then
	// every running broker has long since read it.
	trimAge = 30 * 24 * time.Hour
	// minTrimRecords is the fewest records that one trim deletes from __remote_log_metadata.
	// Smaller trims are not worthwhile, because each trim appends a record too.
	minTrimRecords = 1000
)

// TrimOptions contains the broker's callbacks for [Feed.KeepTrimmed].
type TrimOptions struct {
	// Allow reports whether old records may be deleted from __remote_log_metadata now. It also
	// returns the position of one record that must stay, because that record proves that this
	// cluster owns the remote store.
	Allow func(context.Context) (catalog.Token, bool)
	// RaiseStart raises the log start offset of a partition of __remote_log_metadata, if this
	// broker still leads the partition in leaderEpoch.
	RaiseStart func(partition int32, offset int64, leaderEpoch int32) error
}

// KeepTrimmed periodically deletes obsolete records from the start of the __remote_log_metadata
// partitions that this broker leads. It runs until ctx ends.
func (f *Feed) KeepTrimmed(ctx context.Context, o TrimOptions) {
	for wait := firstTrim; clock.Sleep(ctx, wait); wait = trimInterval {
		topic := f.topic()
		if topic == nil {
			continue
		}
		for i, p := range topic.Partitions {
			if p.Leader != f.o.NodeID {
				continue
			}
			err := f.trim(ctx, o, int32(i), int32(len(topic.Partitions)))
			if err != nil && ctx.Err() == nil {
				f.o.Logger.Info("the topic that lists the remote segments is not trimmed today", "partition", i, "reason", err.Error())
			}
		}
	}
}

func (f *Feed) trim(ctx context.Context, o TrimOptions, home, n int32) error {
	ctx, stop := f.untilClosed(ctx)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, trimTimeout)
	defer cancel()
	token, isAllowed := o.Allow(ctx)
	if !isAllowed {
		return nil
	}
	p := catalog.TokenPartition(home, n)
	if err := f.Reachable(p); err != nil {
		return err
	}
	at, err := f.awaitLeader(ctx, p)
	if err != nil {
		return err
	}
	scan, err := f.scanForTrim(ctx, at)
	if err != nil {
		return err
	}
	needed := min(scan.kept, scan.needs.First())
	// Keep the token record, which proves that this cluster owns the remote store. Without it, the
	// cluster would mistake itself for an outdated clone of the owner after its next restart, and
	// would stop writing to the store.
	if token.Partition == home {
		needed = min(needed, token.Offset)
	}
	if needed-scan.start < minTrimRecords {
		return nil
	}
	for idle, records := range scan.needs.Repeats(needed) {
		if err := f.repeat(ctx, idle, records); err != nil {
			return err
		}
	}
	// Before raising the log start, commit a record which says that the older records are removed
	// on purpose. Without it, a reader that finds the higher start must assume that records were
	// lost.
	value, err := catalog.EncodeTrim(p, needed, f.o.NodeID, time.Now().UnixMilli())
	if err == nil {
		_, err = f.appendOnce(ctx, p, [][]byte{value})
	}
	if err == nil {
		err = o.RaiseStart(home, needed, at.epoch)
	}
	if err == nil {
		f.o.Logger.Info("trimmed the topic that lists the remote segments", "partition", home, "log_start", needed)
	}
	return err
}

// repeat appends the given records to __remote_log_metadata a second time, because the originals
// are about to be trimmed from that topic.
//
// The records belong to a tiered partition that has no remote segments left. They are still needed,
// because they show up to which offset its log was deleted (see [catalog.Needs.Repeats]). repeat
// fails if the partition has a remote segment again.
func (f *Feed) repeat(ctx context.Context, idle tiered.Partition, records []catalog.Record) error {
	view, err := f.View(idle)
	if err != nil {
		return err
	}
	if view.Len() > 0 {
		return fmt.Errorf("%s has got a new segment meanwhile", view.Partition())
	}
	values := make([][]byte, len(records))
	for i, r := range records {
		values[i], err = catalog.Encode(r)
		if err != nil {
			return err
		}
	}
	_, err = f.appendOnce(ctx, idle, values)
	return err
}

// scanForTrim reads a whole partition of __remote_log_metadata to find out which records must be
// kept.
func (f *Feed) scanForTrim(ctx context.Context, at destination) (*trimScan, error) {
	first, firstErr := at.offset(ctx, f.client(at.broker), request.Earliest)
	end, endErr := at.offset(ctx, f.client(at.broker), request.Latest)
	if err := errors.Join(firstErr, endErr); err != nil {
		return nil, err
	}
	scan := &trimScan{start: first, next: first, kept: end, youngMs: time.Now().Add(-trimAge).UnixMilli()}
	for scan.next < end {
		answer := fetch(ctx, f.client(at.broker), at.topicID, []kmsg.FetchRequestTopicPartition{at.from(scan.next)}, 0)[0]
		if err := errors.Join(answer.Err, scan.take(answer.Batches)); err != nil {
			return nil, err
		}
	}
	if scan.trimmed < first {
		return nil, fmt.Errorf("somebody else has deleted the records below offset %d, and a trim would hide that", first)
	}
	return scan, nil
}

// trimScan accumulates the result of scanForTrim.
type trimScan struct {
	needs   catalog.Needs
	youngMs int64
	start   int64
	next    int64
	kept    int64 // offset of the first batch that is too recent to trim, or cannot be decoded
	trimmed int64 // earlier trims have announced the deletion of the records below this offset
}

func (s *trimScan) take(batches []byte) error {
	for from := s.next; ; {
		b, rest, err := record.Next(batches)
		if s.next > from && (errors.Is(err, io.EOF) || errors.Is(err, record.ErrTruncated)) {
			return nil
		}
		if err == nil {
			err = b.CheckCRC()
		}
		if err != nil {
			return fmt.Errorf("the batch at offset %d: %w", s.next, err)
		}
		if !s.apply(b) || b.MaxTimestamp() >= s.youngMs {
			s.kept = min(s.kept, b.BaseOffset())
		}
		s.next = b.NextOffset()
		batches = rest
	}
}

// apply passes the records of a batch to s.needs, and reports whether all of them could be decoded.
func (s *trimScan) apply(b record.Batch) bool {
	isReadable := true
	for r, err := range b.RecordsWithin(maxBatchRecordBytes) {
		if err != nil {
			return false
		}
		decoded, err := catalog.Decode(r.Value)
		if err != nil {
			isReadable = false
			continue
		}
		s.needs.Apply(b.BaseOffset(), decoded)
		s.trimmed = max(s.trimmed, decoded.TrimmedBelow())
	}
	return isReadable
}
