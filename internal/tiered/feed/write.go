package feed

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"

	"github.com/twmb/franz-go/pkg/kerr"
)

// batchBytes is the size at which a batch is considered full.
const batchBytes = 64 << 10

// errLeaderChanged ends a wait for an offset of __remote_log_metadata if the partition gets a new
// leader. The new leader's log may never reach that offset.
var errLeaderChanged = errors.New("the leader has changed")

// Add records in __remote_log_metadata that the upload of a segment begins. It fills in Broker and
// EventMs itself, and returns once the record is committed and visible in View. Even after an error
// the record might get committed, so the caller must not reuse the segment id.
//
// Add never retries the write. A duplicate could arrive after the segment's deletion, and would
// revive the segment.
func (f *Feed) Add(ctx context.Context, s tiered.Segment) error {
	value, err := catalog.EncodeAdd(f.stamped(s))
	if err != nil {
		return err
	}
	ctx, cancel := f.withTimeout(ctx)
	defer cancel()
	_, err = f.appendOnce(ctx, s.Partition, [][]byte{value})
	if errors.Is(err, errLeaderChanged) {
		err = f.Sync(ctx, s.Partition)
	}
	if err != nil {
		return fmt.Errorf("cannot record the copy of segment %s of %s: %w", s.ID, s.Partition, err)
	}
	s.State = tiered.CopyStarted
	return f.checkState(s)
}

// Update writes the State and Custom fields of each segment to __remote_log_metadata. It fills in
// Broker and EventMs itself. It returns once the records are committed and visible in View.
//
// The error wraps [catalog.ErrIgnored] if a segment did not reach the requested state. Deleting a
// segment that is already gone is not an error. After any error, some records may have been
// committed or may still be committed.
func (f *Feed) Update(ctx context.Context, segments ...tiered.Segment) error {
	for len(segments) > 0 {
		p := segments[0].Partition
		var values [][]byte
		size := 0
		for _, s := range segments {
			if s.Partition != p || size >= batchBytes {
				break
			}
			value, err := catalog.EncodeUpdate(f.stamped(s))
			if err != nil {
				return err
			}
			values = append(values, value)
			size += len(value)
		}
		if err := f.appendUntilDone(ctx, p, values); err != nil {
			return fmt.Errorf("cannot record the new state of segment %s of %s: %w", segments[0].ID, p, err)
		}
		for _, s := range segments[:len(values)] {
			if err := f.checkState(s); err != nil {
				return err
			}
		}
		segments = segments[len(values):]
	}
	return nil
}

// MarkDeleted records that the topic of a partition was deleted. It returns when the record is
// committed and visible in View. The partition stays marked forever, so a segment that a former
// leader uploads later is deleted too.
func (f *Feed) MarkDeleted(ctx context.Context, p tiered.Partition) error {
	value, err := catalog.EncodeMarkDeleted(p, f.o.NodeID, time.Now().UnixMilli())
	if err != nil {
		return err
	}
	if err := f.appendUntilDone(ctx, p, [][]byte{value}); err != nil {
		return fmt.Errorf("cannot record the deletion of %s: %w", p, err)
	}
	return nil
}

func (f *Feed) stamped(s tiered.Segment) tiered.Segment {
	s.Broker = f.o.NodeID
	s.EventMs = time.Now().UnixMilli()
	return s
}

// checkState verifies that a remote segment has reached the state that this broker has just
// written. The update may have been ignored because another broker changed the segment first.
func (f *Feed) checkState(want tiered.Segment) error {
	view, err := f.View(want.Partition)
	if err != nil {
		return err
	}
	got, exists := view.Get(want.First, want.ID)
	switch {
	case exists && got.State == want.State, !exists && want.State >= tiered.DeleteStarted:
		return nil
	case exists:
		return fmt.Errorf("%w: segment %s of %s is in state %s, not %s",
			catalog.ErrIgnored, want.ID, want.Partition, catalog.StateName(got.State), catalog.StateName(want.State))
	}
	return fmt.Errorf("%w: segment %s of %s is deleted or not known", catalog.ErrIgnored, want.ID, want.Partition)
}

// appendUntilDone appends records, with retries. A retry can leave a duplicate later in the log, so
// the records must be safe to apply twice. Updates of a segment's state are safe, because a segment
// never returns to an earlier state.
func (f *Feed) appendUntilDone(ctx context.Context, p tiered.Partition, values [][]byte) error {
	ctx, cancel := f.withTimeout(ctx)
	defer cancel()
	return f.retry(ctx, func() error {
		_, err := f.appendOnce(ctx, p, values)
		return err
	})
}

// appendOnce writes records to __remote_log_metadata, without retries. It waits until the feed has
// read them back and applied them, and returns the offset after the last one.
func (f *Feed) appendOnce(ctx context.Context, p tiered.Partition, values [][]byte) (int64, error) {
	to, err := f.awaitLeader(ctx, p)
	if err != nil {
		return 0, err
	}
	builder := record.NewBuilder(record.BuilderOptions{})
	now := time.Now().UnixMilli()
	for _, value := range values {
		builder.Append(now, nil, value)
	}
	leader := request.WithTimeout(f.client(to.broker), requestTimeout)
	topic := request.Topic{Name: ident.RemoteLogTopic, ID: to.topicID}
	first, err := request.Produce(ctx, leader, topic, to.partition, builder.Build(), brokerTimeout)
	if err != nil {
		return 0, to.wrap(err)
	}
	end := first + int64(len(values))
	return end, f.awaitOffset(ctx, to, end)
}

// retry calls the given function until it succeeds or fails permanently. If ctx ends first, the
// returned error includes the most recent failure.
func (f *Feed) retry(ctx context.Context, try func() error) error {
	pause := newBackoff()
	var previous error
	for {
		err := try()
		if err == nil || isPermanent(err) {
			return err
		}
		if ctx.Err() != nil && previous == nil {
			return err
		}
		if ctx.Err() == nil {
			previous = err
		}
		if !pause.Wait(ctx) {
			return fmt.Errorf("%w; the last failure: %w", context.Cause(ctx), previous)
		}
	}
}

// isPermanent reports whether an immediate retry is pointless: the error is not retriable, or too
// few replicas are in sync.
func isPermanent(err error) bool {
	refusal, isAnswer := errors.AsType[*kerr.Error](err)
	return isAnswer && (!refusal.Retriable || refusal == kerr.NotEnoughReplicas)
}

// destination identifies a partition of __remote_log_metadata, and the leader to which requests for
// it are sent.
type destination struct {
	leadership
	broker  int32
	topicID metadata.UUID
	shard   *shard
}

func (d destination) wrap(err error) error {
	return fmt.Errorf("%s at broker %d: %w", d.shard.name(), d.broker, err)
}

// awaitLeader returns the leader of the __remote_log_metadata partition that lists the remote
// segments of p. It waits until this broker has read that metadata partition, and has checked that
// the records it read match the leader's log.
func (f *Feed) awaitLeader(ctx context.Context, p tiered.Partition) (destination, error) {
	var to destination
	name := ident.RemoteLogTopic
	err := f.await(ctx, func() bool {
		s := f.shardOf(p)
		if s == nil {
			return false
		}
		to = destination{leadership: leadership{s.index, s.leaderSince}, broker: s.leader, topicID: f.topicID, shard: s}
		return s.loaded && s.confirmed()
	})
	if to.shard != nil {
		name = to.shard.name()
	}
	if err != nil {
		return to, fmt.Errorf("%s is not available: %w", name, err)
	}
	return to, nil
}

// awaitOffset waits until the feed has applied a partition of __remote_log_metadata up to offset.
// It fails if the partition's leader changes, because the new leader may have different records at
// those offsets.
func (f *Feed) awaitOffset(ctx context.Context, at destination, offset int64) error {
	s := at.shard
	reached := false
	err := f.await(ctx, func() bool {
		if int(s.index) >= len(f.shards) || f.shards[s.index] != s || s.leaderSince != at.epoch {
			return true
		}
		reached = s.position >= offset
		return reached || !s.confirmed()
	})
	if err == nil && !reached {
		err = errLeaderChanged
	}
	if err != nil {
		return at.wrap(fmt.Errorf("waiting for offset %d: %w", offset, err))
	}
	return nil
}
