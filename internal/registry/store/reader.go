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

// unknownEnd stands for as far as the leader serves.
const unknownEnd = math.MaxInt64

// errOvertaken says that compaction has removed records before they were read. A tombstone may have been among them.
var errOvertaken = errors.New("compaction has overtaken the reader")

// reader applies the topic to a state machine. Only the goroutine of the rounds uses it.
type reader struct {
	topic    string
	problems *health.Board
	log      *slog.Logger

	machine  *subjects.Machine // nil: the topic must be read from its start
	position Position
	loading  bool  // the machine has not reached the end of the log yet
	skipped  int   // records that the machine could not use
	cause    error // of the first of them

	hasOtherWriter bool               // another program has written since this registry last found itself alone
	skippedFor     int32              // the leader epoch of the last unclean election for which the machine has skipped ids
	compared       *metadata.SchemaID // the first of the saved ids that the machine has

	// The last state that has reached the end of the log.
	state      *subjects.State
	stateEnd   int64
	leadership Leadership
	hasLostIDs bool // it knows ids that an election has taken from the log
}

// noTopic makes the state that of a cluster without the topic.
func (r *reader) noTopic() {
	if r.leadership.exists() {
		r.reportLoss("the topic was deleted")
	}
	if r.machine == nil || r.leadership.exists() {
		r.restartAt(0)
	}
	r.finish(Leadership{})
}

// catchUp makes the state have all that the leader has committed.
func (r *reader) catchUp(ctx context.Context, leader Broker, l Leadership) error {
	end, err := leader.ListOffset(ctx, l, request.Latest)
	if errors.Is(err, kerr.OffsetNotAvailable) && r.state == nil {
		// This lasts as long as too few replicas are in sync. What the leader does serve is good for known ids meanwhile.
		return errors.Join(err, r.load(ctx, leader, l, unknownEnd))
	}
	if err != nil {
		return err
	}
	switch {
	case r.machine == nil || !r.leadership.exists():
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

// readOn continues from the position.
func (r *reader) readOn(ctx context.Context, leader Broker, l Leadership, end int64) error {
	if end < r.position.Offset {
		return request.ErrDiverged
	}
	// A new leader is asked also if its log is no longer than the last one's: it may have other records at the same offsets.
	if l != r.leadership && end == r.position.Offset {
		if _, err := leader.Read(ctx, l, r.position); err != nil {
			return err
		}
	}
	return r.readTo(ctx, leader, l, end)
}

// load reads the topic into a new machine. After an error it begins again: it takes gaps for old ones, so it would not notice that
// a tombstone has expired during a long interruption.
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
	r.log.Info("loaded the schemas", "topic", r.topic, "subjects", counts.Subjects, "schemas", counts.Schemas, "took", time.Since(began).Round(time.Millisecond))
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
		r.hasOtherWriter = (r.hasOtherWriter || isOfOtherWriter(b, rec)) && !saysAlone(rec)
		if err := r.machine.Apply(subjects.Record{Key: rec.Key, Value: rec.Value, Offset: rec.Offset, TimestampMs: rec.Timestamp}); err != nil {
			r.skip(rec.Offset, err)
		}
	}
}

func (r *reader) skip(offset int64, err error) {
	r.skipped++
	if r.skipped == 1 {
		r.cause = fmt.Errorf("offset %d: %w", offset, err)
		r.log.Warn("skipped a record of the schema registry that is damaged or unknown; further ones are only counted", "topic", r.topic, "error", r.cause.Error())
	}
}

// finish takes the state of a machine that has reached the end of the log.
func (r *reader) finish(l Leadership) {
	r.leadership = l
	if !r.loading && r.stateEnd == r.position.Offset {
		return
	}
	if r.loading && r.state != nil {
		r.machine.ReserveIDsOf(r.state) // records with these ids may exist, even if the log has lost their schemas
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
	r.log.Error("the schema registry has lost records, so consumers may not find their schemas; register them again under their old ids in mode IMPORT",
		"topic", r.topic, "cause", how)
}
