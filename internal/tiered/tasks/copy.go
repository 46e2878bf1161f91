package tasks

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// copier is what the copies of one partition remember from step to step.
type copier struct {
	checkedRole Role            // the role in which checkLeadership has last succeeded
	refusal     error           // stops the copies for as long as that role lasts
	uploaded    *tiered.Segment // its objects are complete, and the catalog has not confirmed that it knows
	renewal     *renewal        // nil unless lost copies are being made again
}

// copyStep copies the next segment of a partition, if that is due.
func (t *Tasks) copyStep(ctx context.Context, id tiered.Partition) (more bool, err error) {
	p := t.partition(id)
	if p == nil {
		return false, nil
	}
	more, err = t.copyNext(ctx, p)
	if err != nil && ctx.Err() == nil && !isPassing(t.copies, id, err) && t.mayLog("failed copies", id) {
		t.o.Log.Warn("cannot copy a segment to the remote store, so it stays on the local disk; the copy is retried",
			"topic", id.Topic, "partition", id.Index, "error", err)
	}
	return more, err
}

func (t *Tasks) copyNext(ctx context.Context, p *partition) (more bool, err error) {
	role := p.currentReplica().Role()
	if !role.Leads {
		return false, nil
	}
	if err := t.reachable(p.id); err != nil {
		return false, err
	}
	if err := t.checkLeadership(ctx, p, role); err != nil {
		return false, err
	}
	if p.copier.uploaded != nil {
		return true, t.repeatFinish(ctx, p)
	}
	view, err := t.o.Catalog.View(p.id)
	if err != nil {
		return false, err
	}
	f, l := t.readFacts(p.currentReplica(), view)
	if l == nil || f.role != role {
		return false, nil // the survey after that change queues the copy again
	}
	next, due, err := nextSegment(l, f, copiedEnd(f))
	if !due && err == nil && f.mode == copying {
		return t.renewNext(ctx, p, l, f)
	}
	if !due {
		return false, err
	}
	return true, t.tryCopy(ctx, p, l, f, next)
}

// tryCopy copies a segment unless an outage forbids that, and counts a failure.
func (t *Tasks) tryCopy(ctx context.Context, p *partition, l *log.Log, f facts, next log.SealedSegment) error {
	if err := t.outage.admit(p.id); err != nil {
		return err
	}
	err := t.copySegment(ctx, p, l, f, next)
	if err != nil && l.LocalStartOffset() >= next.End {
		return nil // its records were deleted meanwhile
	}
	if err != nil && ctx.Err() == nil && !isPassing(t.copies, p.id, err) {
		t.counters.add(p.id.Topic, Counters{CopyErrors: 1})
	}
	return err
}

// checkLeadership reads the catalog to its end once in each leader epoch, so that a leader goes on where the one before it ended.
func (t *Tasks) checkLeadership(ctx context.Context, p *partition, role Role) error {
	if p.copier.checkedRole == role {
		return p.copier.refusal
	}
	view, err := t.currentView(ctx, p.id)
	if err != nil {
		return err
	}
	p.copier.checkedRole = role
	p.copier.refusal = nil
	p.copier.renewal = nil
	// After a loss of the metadata, this leader would give epochs and offsets to its records that other records have in the store.
	if highest := view.HighestEpoch(); highest > role.Epoch {
		p.copier.refusal = errors.New(laterEpochText(highest, role.Epoch))
	}
	return p.copier.refusal
}

// copySegment announces a copy, uploads it, and commits it. The catalog knows each copy before its first object exists, so a crash
// leaves no object that nobody would delete.
func (t *Tasks) copySegment(ctx context.Context, p *partition, l *log.Log, f facts, next log.SealedSegment) error {
	// The first question spares the quota and the catalog while the store is down.
	if err := t.o.Guard.Allow(ctx); err != nil {
		return err
	}
	if err := t.quota.take(ctx, next.Size); err != nil {
		return err
	}
	unused := next.Size
	defer func() { t.quota.giveBack(unused) }()
	source, err := l.OpenSegment(next.Base)
	if err != nil {
		return err
	}
	defer source.Records.Close()
	if source.Size == 0 {
		source = withEmptyBatch(*source, f.lineage.EpochAt(source.End-1))
	}
	s := describeCopy(p.id, source)
	s.Broker = t.o.Broker
	s.EventMs = t.o.Now().UnixMilli()
	if source.End != next.End || !f.lineage.Has(s) {
		// Such a copy would never count, and would be made again and again.
		return fmt.Errorf("the leader epochs of the log do not fit its segment at offset %d", s.First)
	}

	p.newestCopy.Store(new(s.ID))
	err = writeCatalog(ctx, func(ctx context.Context) error { return t.o.Catalog.Add(ctx, s) })
	if err != nil {
		t.abandon(s)
		return err
	}
	unused = 0
	s.Custom, err = t.upload(ctx, s, source)
	if err == nil && len(s.Custom) > t.o.MaxCustomBytes {
		err = fmt.Errorf("the custom metadata of a segment has %d bytes, and %d are allowed; raise that limit, and restart the broker",
			len(s.Custom), t.o.MaxCustomBytes)
		p.copier.refusal = err
		s.Custom = nil
	}
	if err == nil && p.copier.renewal != nil {
		err = t.look(ctx, s) // a store that loses or archives everything at once must not get ever more copies
	}
	if err != nil {
		t.abandon(s)
		return err
	}
	err = t.finishCopy(ctx, s)
	if errors.Is(err, catalog.ErrIgnored) {
		// Its deletion has begun during the upload, and may have come too early for the objects.
		t.abandon(s)
		return nil
	}
	if err != nil {
		// The record may be committed all the same, and followers may have deleted their local segments. So this copy is never
		// abandoned. The next step sends the record again.
		p.copier.uploaded = &s
	}
	return err
}

// withEmptyBatch gives a segment without bytes a batch without records, at its last offset. Apache Kafka's cleaner leaves such segments
// in a topic that was compacted once. The store cannot hold one, and to leave it out would make a gap.
func withEmptyBatch(source log.SegmentCopy, epoch int32) *log.SegmentCopy {
	builder := record.NewBuilder(record.BuilderOptions{BaseOffset: source.End - 1, LeaderEpoch: epoch})
	builder.ReachTo(source.End - 1)
	batch := builder.Build()
	source.Size = int64(len(batch))
	source.Records = io.NopCloser(bytes.NewReader(batch))
	return &source
}

// describeCopy returns a new try to copy a segment. Its id is new, so its objects never mix with those of an earlier try that
// reach the store late.
func describeCopy(id tiered.Partition, source *log.SegmentCopy) tiered.Segment {
	return tiered.Segment{
		Partition:     id,
		ID:            ident.NewUUID(),
		First:         source.Base,
		Last:          source.End - 1,
		MaxTimestamp:  source.MaxTimestamp,
		Size:          source.Size,
		Epochs:        source.Epochs,
		TxnIndexEmpty: len(source.Indexes.Transactions) == 0,
		State:         tiered.CopyStarted,
	}
}

func (t *Tasks) upload(ctx context.Context, s tiered.Segment, source *log.SegmentCopy) (custom []byte, err error) {
	if err := t.o.Guard.Allow(ctx); err != nil {
		return nil, err
	}
	guarded := *source
	guarded.Records = &uploadedRecords{ReadCloser: source.Records, ctx: ctx, guard: t.o.Guard, pace: &t.pace, left: source.Size}
	t.counters.add(s.Partition.Topic, Counters{CopyRequests: 1})
	custom, err = t.o.Bucket.Upload(ctx, s, &guarded)
	if ctx.Err() == nil {
		t.outage.note(s.Partition, err)
	}
	return custom, err
}

// uploadedRecords are the records of a segment on their way to the store.
type uploadedRecords struct {
	io.ReadCloser
	ctx   context.Context
	guard Guard
	pace  *pace
	left  int64
}

// Read asks the guard again before it yields the last bytes. An upload may take much longer than the guard's answer holds, and
// the store shows none of its objects before those bytes.
func (r *uploadedRecords) Read(p []byte) (int, error) {
	p = p[:min(int64(len(p)), r.pace.most())]
	n, err := r.ReadCloser.Read(p)
	if n == 0 {
		return 0, err
	}
	if err := r.pace.wait(r.ctx, n); err != nil {
		return 0, err
	}
	r.left -= int64(n)
	if r.left == 0 {
		if err := r.guard.Allow(r.ctx); err != nil {
			return 0, err
		}
	}
	return n, err
}

// repeatFinish sends the last record of a copy again, whose answer has not come.
func (t *Tasks) repeatFinish(ctx context.Context, p *partition) error {
	err := t.finishCopy(ctx, *p.copier.uploaded)
	if err != nil && !errors.Is(err, catalog.ErrIgnored) {
		return err
	}
	p.copier.uploaded = nil
	return nil
}

// finishCopy commits a copy whose objects are complete. It does not tell the log: that learns it from the catalog, as followers do.
func (t *Tasks) finishCopy(ctx context.Context, s tiered.Segment) error {
	if err := t.record(ctx, tiered.CopyFinished, s); err != nil {
		return err
	}
	t.counters.add(s.Partition.Topic, Counters{CopyBytes: s.Size})
	t.o.Log.Info("copied a segment to the remote store", "topic", s.Partition.Topic, "partition", s.Partition.Index,
		"first_offset", s.First, "last_offset", s.Last, "bytes", s.Size, "segment_id", s.ID.String())
	t.Changed(s.Partition)
	return nil
}

// outage limits the retries while the uploads of many partitions fail. Each try adds three records to the catalog's topic, which
// keeps them for ever.
type outage struct {
	mu      sync.Mutex                 // a leaf
	failed  map[tiered.Partition]error // since the last upload that succeeded
	nextTry time.Time
}

const (
	outagePartitions = 10          // so many failed partitions make an outage
	outageRetry      = time.Second // during which one of them is retried so often
)

func (o *outage) note(id tiered.Partition, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if err == nil {
		o.failed = nil
		return
	}
	if o.failed == nil {
		o.failed = map[tiered.Partition]error{}
	}
	o.failed[id] = err
}

// admit returns the last error of a partition if it must not try now. One that has not failed may always try, so the trouble of
// some partitions does not stop the others.
func (o *outage) admit(id tiered.Partition) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	err := o.failed[id]
	if err == nil || len(o.failed) < outagePartitions {
		return nil
	}
	if time.Now().Before(o.nextTry) {
		return err
	}
	o.nextTry = time.Now().Add(outageRetry)
	return nil
}
