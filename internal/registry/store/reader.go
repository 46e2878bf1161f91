package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/internal/registry/subjects"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
)

// maxBatchBytes limits the records of one batch after decompression, for reading and for writing.
const maxBatchBytes = 64 << 20

// unknownEnd is passed as the end offset to read all records that the leader serves.
const unknownEnd = math.MaxInt64

// errOvertaken means that compaction has removed records before the reader got to them. The reader
// may have missed a tombstone, so it must reload the topic.
var errOvertaken = errors.New("compaction has overtaken the reader")

// reader applies the records of the topic to a state machine. It is owned by the goroutine of
// Store.run.
type reader struct {
	topic    string
	problems *health.Board
	log      *slog.Logger

	machine  *subjects.Machine // nil if the topic must be read from its start
	position Position
	loading  bool  // true until the reader first reaches the end of the log
	skipped  int   // the number of records that the machine could not apply
	cause    error // why the first skipped record was skipped

	// hasOtherWriter is true if another program has written to the topic since a broker last
	// confirmed that no other schema registry is active.
	hasOtherWriter bool
	// After each unclean election of the schemas topic, the registry skips a range of schema ids,
	// because lost records may have used them. skippedFor is the leader epoch of the last election
	// for which it has done so.
	skippedFor int32
	// This field points to the first element of the slice that reserveSaved last checked. It lets
	// reserveSaved skip the check while the schema ids in the cluster metadata are unchanged.
	compared *metadata.SchemaID

	// state is the registry's content as of the last time that the reader reached the end of the
	// schemas topic. stateEnd and leadership are the topic's end offset and leader at that time.
	state      *subjects.State
	stateEnd   int64
	leadership Leadership
	// hasLostIDs is true if schemas have disappeared from the schemas topic, and the records that
	// prevent reuse of their ids are not written yet. Until then the ids are reserved only in
	// memory.
	hasLostIDs bool
}

// noTopic empties the reader's state when the schemas topic does not exist. Schema ids that the
// reader saw earlier are still never reused.
func (r *reader) noTopic() {
	if r.leadership.exists() {
		r.reportLoss("the topic was deleted")
	}
	if r.machine == nil || r.leadership.exists() {
		r.restartAt(0)
	}
	r.finish(Leadership{})
}

// catchUp reads all records that the leader has committed. It continues from the current position
// if possible, and otherwise reloads the topic.
func (r *reader) catchUp(ctx context.Context, leader Broker, l Leadership) error {
	end, err := leader.ListOffset(ctx, l, request.Latest)
	if errors.Is(err, kerr.OffsetNotAvailable) && r.state == nil {
		// The leader of the schemas topic cannot report its end offset while too few replicas are
		// in sync. Load the records that it does serve, so that the registry can at least look up
		// those schemas by id.
		return errors.Join(err, r.load(ctx, leader, l, unknownEnd))
	}
	if err != nil {
		return err
	}
	switch {
	case r.machine == nil || !r.leadership.exists():
	case l.TopicID == r.leadership.TopicID && l.restoredEpoch != r.leadership.restoredEpoch:
		// A backup has replaced the records, of which none was a schema.
	case l.TopicID != r.leadership.TopicID:
		r.reportLoss("the topic was deleted and created again")
	default:
		err := r.readOn(ctx, leader, l, end)
		if errors.Is(err, request.ErrDiverged) {
			r.hasLostIDs = true
			r.reportLoss(fmt.Sprintf("broker %d leads without all records below offset %d", l.Leader, r.position.Offset))
		} else if !errors.Is(err, errOvertaken) && !errors.Is(err, kerr.OffsetOutOfRange) {
			return err
		}
	}
	return r.load(ctx, leader, l, end)
}

// readOn reads from the current position up to end. It returns request.ErrDiverged if the leader
// lacks records that were already read.
func (r *reader) readOn(ctx context.Context, leader Broker, l Leadership, end int64) error {
	if end < r.position.Offset {
		return request.ErrDiverged
	}
	// After a leader change, fetch once even if there are no new records. An uncleanly elected
	// leader may have different records at the same offsets, and only the epoch check of a fetch
	// detects that.
	if l != r.leadership && end == r.position.Offset {
		if _, err := leader.Read(ctx, l, r.position); err != nil {
			return err
		}
	}
	return r.readTo(ctx, leader, l, end)
}

// load reads the schemas topic from its start into a new state machine.
//
// After an error it discards the machine, so the next load starts over. Resuming could miss a
// deletion: during a long interruption, compaction may remove the tombstone for a record that was
// already read. The resulting gap in the offsets would look normal.
func (r *reader) load(ctx context.Context, leader Broker, l Leadership, end int64) error {
	began := time.Now()
	start, err := leader.ListOffset(ctx, l, request.Earliest)
	if err == nil {
		r.restartAt(start)
		err = r.readTo(ctx, leader, l, end)
	}
	if err != nil {
		r.machine = nil
		return err
	}
	counts := r.state.Counts()
	r.log.Info("loaded the schemas", "topic", r.topic, "subjects", counts.Subjects,
		"schemas", counts.Schemas, "took", time.Since(began).Round(time.Millisecond))
	return nil
}

func (r *reader) restartAt(offset int64) {
	r.machine = subjects.NewMachine()
	r.position = Position{Offset: offset, LastEpoch: replica.NoEpoch}
	r.loading = true
	r.skipped = 0
	r.compared = nil
	r.skippedFor = 0
	r.hasOtherWriter = false
}

func (r *reader) readTo(ctx context.Context, leader Broker, l Leadership, end int64) error {
	for r.position.Offset < end {
		if err := ctx.Err(); err != nil {
			return err
		}
		from := r.position
		batches, err := leader.Read(ctx, l, from)
		if err != nil {
			return err
		}
		if err := r.applyBatches(batches); err != nil {
			return err
		}
		if r.position == from && end == unknownEnd {
			break
		}
		if r.position == from {
			return fmt.Errorf("it has sent no record from offset %d, although the partition ends at %d", from.Offset, end)
		}
	}
	r.finish(l)
	return nil
}

func (r *reader) applyBatches(batches []byte) error {
	for {
		b, rest, err := record.Next(batches)
		if errors.Is(err, io.EOF) || errors.Is(err, record.ErrTruncated) {
			return nil
		}
		if err == nil {
			err = b.CheckCRC()
		}
		if err != nil {
			return fmt.Errorf("the batch at offset %d: %w", r.position.Offset, err)
		}
		// Compaction leaves gaps in the offsets, which are harmless during the initial load of the
		// topic. A later gap may hide the tombstone for a record that this broker has already
		// applied. The broker would then miss the deletion forever.
		hasGap := b.BaseOffset() > r.position.Offset || b.NumRecords() <= b.LastOffsetDelta()
		if hasGap && !r.loading {
			return errOvertaken
		}
		if !b.IsControl() {
			r.applyRecords(b)
		}
		r.position = Position{Offset: b.NextOffset(), LastEpoch: b.LeaderEpoch()}
		batches = rest
	}
}

func (r *reader) applyRecords(b record.Batch) {
	for rec, err := range b.RecordsWithin(maxBatchBytes) {
		if err != nil {
			r.skip(b.BaseOffset(), err)
			return
		}
		if rec.Offset < r.position.Offset {
			continue
		}
		r.hasOtherWriter = (r.hasOtherWriter || isOfOtherWriter(b, rec)) && !hasAloneHeader(rec)
		if err := r.machine.Apply(subjects.Record{Key: rec.Key, Value: rec.Value,
			Offset: rec.Offset, TimestampMs: rec.Timestamp}); err != nil {
			r.skip(rec.Offset, err)
		}
	}
}

func (r *reader) skip(offset int64, err error) {
	r.skipped++
	if r.skipped == 1 {
		r.cause = fmt.Errorf("offset %d: %w", offset, err)
		r.log.Warn("skipped a record of the schema registry that is damaged or unknown; further ones are only counted",
			"topic", r.topic, "error", r.cause.Error())
	}
}

// finish updates r.state after the reader has applied all records up to the end of the log.
func (r *reader) finish(l Leadership) {
	r.leadership = l
	if !r.loading && r.stateEnd == r.position.Offset {
		return
	}
	if r.loading && r.state != nil {
		// The schemas topic was read again from its start, and may have lost schemas since the
		// previous read. Records in other topics may still refer to the lost schemas by id, so
		// never reuse an id from the previous state.
		r.machine.ReserveIDsOf(r.state)
	}
	r.loading = false
	r.state = r.machine.State()
	r.stateEnd = r.position.Offset
	if r.skipped == 0 {
		r.problems.Clear(health.SchemaRecordsSkipped, r.topic)
		return
	}
	r.problems.Set(health.SchemaRecordsSkipped, r.topic, fmt.Sprintf("records skipped: %d; the first is at %v", r.skipped, r.cause))
}

func (r *reader) reportLoss(how string) {
	if r.stateEnd > 0 {
		r.report(how)
	}
}

func (r *reader) report(how string) {
	r.problems.Set(health.SchemasLost, r.topic, how)
	r.log.Error(
		"the schema registry has lost records, so consumers may not find their schemas; register them again under their old ids in mode IMPORT",
		"topic", r.topic, "cause", how)
}
