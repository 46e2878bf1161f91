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

// copier is the state that one partition keeps between its segment uploads.
type copier struct {
	// checkedRole is the replica's role and leader epoch when checkLeadership last refreshed the
	// list of remote segments.
	checkedRole Role
	refusal     error           // blocks uploads until the replica's role changes
	uploaded    *tiered.Segment // a complete upload whose CopyFinished record is not yet confirmed
	renewal     *renewal        // nil unless segments that the store has lost are being uploaded again
}

// copyStep uploads the next segment of a partition, if a segment is due for upload.
func (t *Tasks) copyStep(ctx context.Context, id tiered.Partition) (more bool, err error) {
	p := t.partition(id)
	if p == nil {
		return false, nil
	}
	more, err = t.copyNext(ctx, p)
	if err != nil && ctx.Err() == nil && !isTransient(t.copies, id, err) && t.mayLog("failed copies", id) {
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
		return false, nil // Tasks.survey will queue the upload again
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

// tryCopy uploads a segment, and counts a failure in the metrics. During an outage of the remote
// store, retries are throttled, and tryCopy may return the previous error without uploading.
func (t *Tasks) tryCopy(ctx context.Context, p *partition, l *log.Log, f facts, next log.SealedSegment) error {
	if err := t.outage.admit(p.id); err != nil {
		return err
	}
	err := t.copySegment(ctx, p, l, f, next)
	if err != nil && l.LocalStartOffset() >= next.End {
		return nil // the segment was deleted during the copy
	}
	if err != nil && ctx.Err() == nil && !isTransient(t.copies, p.id, err) {
		t.counters.add(p.id.Topic, Counters{CopyErrors: 1})
	}
	return err
}

// checkLeadership returns an error if this leader must not upload segments. Once per leader epoch,
// it brings its list of remote segments up to date, so that a new leader continues where the
// previous leader stopped.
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
	// Refuse to upload if a remote segment has a higher leader epoch than this broker. Either this
	// broker is no longer the leader, or the cluster has lost its metadata. In the second case, new
	// uploads would reuse epochs and offsets that belong to other records.
	if highest := view.HighestEpoch(); highest > role.Epoch {
		p.copier.refusal = errors.New(laterEpochText(highest, role.Epoch))
	}
	return p.copier.refusal
}

// copySegment adds a segment to the catalog, uploads it, and marks it as finished.
func (t *Tasks) copySegment(ctx context.Context, p *partition, l *log.Log, f facts, next log.SealedSegment) error {
	// Check that this broker may write to the remote store. The upload itself checks again. But if
	// the store is down, failing here saves the upload quota and a useless record in
	// __remote_log_metadata.
	if err := t.o.Guard.Allow(ctx); err != nil {
		return err
	}
	if err := t.quota.take(ctx, next.Size); err != nil {
		return err
	}
	unused := next.Size
	defer func() { t.quota.refund(unused) }()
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
		// A segment whose leader epochs do not match the log would never count as copied, so it
		// would be uploaded again endlessly.
		return fmt.Errorf("the leader epochs of the log do not fit its segment at offset %d", s.First)
	}

	// Add the segment to __remote_log_metadata before uploading it, so that a crash leaves no
	// untracked objects in the store.
	//
	// From then on, the deletion task can see the unfinished segment. So first store its id in
	// p.newestCopy, which tells that task that the upload is still running.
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
		// This upload replaces a segment that the store has lost, so check that it can be read
		// back. Otherwise a store that immediately loses or archives every object would cause
		// endless uploads, each recorded as finished.
		err = t.probe(ctx, s)
	}
	if err != nil {
		t.abandon(s)
		return err
	}
	// Record CopyFinished only after all objects are stored, because this record allows every
	// replica to delete its local segment.
	err = t.finishCopy(ctx, s)
	if errors.Is(err, catalog.ErrIgnored) {
		// The segment was marked for deletion while it was being uploaded. The deletion may have
		// missed the objects that were uploaded last, so delete the segment's objects again.
		t.abandon(s)
		return nil
	}
	if err != nil {
		// The CopyFinished record may have been committed despite the error. Followers may then
		// delete their local segments, so the uploaded segment must be kept. Remember it, so that
		// the record is sent again.
		p.copier.uploaded = &s
	}
	return err
}

// withEmptyBatch replaces the content of a zero-length segment with an empty batch at its last
// offset. Apache Kafka's cleaner leaves such segments in formerly compacted topics. The remote
// format cannot store a zero-length segment, and skipping the segment would leave a gap.
func withEmptyBatch(source log.SegmentCopy, epoch int32) *log.SegmentCopy {
	builder := record.NewBuilder(record.BuilderOptions{BaseOffset: source.End - 1, LeaderEpoch: epoch})
	builder.ReachTo(source.End - 1)
	batch := builder.Build()
	source.Size = int64(len(batch))
	source.Records = io.NopCloser(bytes.NewReader(batch))
	return &source
}

// describeCopy returns the remote segment metadata for a new upload attempt. Each attempt gets a
// new segment id, so delayed requests of an earlier attempt cannot overwrite the new objects.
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

// uploadedRecords reads the records of a segment for an upload. It limits the rate, and checks that
// this broker may still write to the remote store.
type uploadedRecords struct {
	io.ReadCloser
	ctx   context.Context
	guard Guard
	pace  *pace
	left  int64
}

// Read returns the next bytes to upload. This broker's right to write to the remote store can
// expire during a long upload, so Read checks it again before returning the last bytes. Nothing
// becomes visible in the store until those bytes are sent.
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

// repeatFinish sends the CopyFinished record of an uploaded segment again, after an attempt with an
// unknown outcome.
func (t *Tasks) repeatFinish(ctx context.Context, p *partition) error {
	err := t.finishCopy(ctx, *p.copier.uploaded)
	if err != nil && !errors.Is(err, catalog.ErrIgnored) {
		return err
	}
	p.copier.uploaded = nil
	return nil
}

// finishCopy writes a CopyFinished record to __remote_log_metadata for a completely uploaded
// segment. It does not update the local log. The leader and the followers all learn of the upload
// by reading that record.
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

// outage throttles retries while the uploads of many partitions fail. Retries are costly: each
// failed attempt adds three records to __remote_log_metadata, which keeps them for at least 30
// days.
type outage struct {
	mu      sync.Mutex                 // no other lock is acquired while mu is held
	failed  map[tiered.Partition]error // last error of each partition since the last successful upload
	nextTry time.Time
}

const (
	outagePartitions = 10          // number of failing partitions that indicates an outage
	outageRetry      = time.Second // minimum time between any two retries during an outage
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

// admit returns nil if a partition may upload now, and otherwise its last error. A partition that
// has not failed is always admitted, so failing partitions do not block healthy partitions.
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
