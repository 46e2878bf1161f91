package write

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/admin/records/scan"
	"gregor/internal/base/lists"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
)

// This file keeps a repeated batch of old records from being stored twice.
//
// Before such a batch is first sent, the writer knows an offset below which the batch cannot land.
// If the answer is lost, the writer asks for the end of the leader's log, and waits until that is
// committed. It then searches this part of the log for its producer id and sequence number, and
// repeats the batch only if it is not there. Others may write to the partition meanwhile.
//
// The search cannot see a request that is still on its way; doubles.go deals with that.

const (
	// freshAge is the age up to which a batch is as safe as that of any producer, because
	// producer.id.expiration.ms must outlast the retries of all clients.
	freshAge = time.Minute
	// maxEndAge keeps a search short if the writer has paused while others wrote.
	maxEndAge = time.Minute

	// The replica id of a ListOffsets request chooses which end of the log is the latest offset.
	highWatermark = -1
	logEnd        = request.DebuggingReplica
)

var errUncommitted = request.Transient(errors.New("the followers have not yet copied the leader's last records"))

func isOld(b record.Batch) bool { return b.MaxTimestamp() < time.Now().Add(-freshAge).UnixMilli() }

// lookBefore notes where a new batch will land at the earliest, and searches for a batch in doubt.
func (l leader) lookBefore(ctx context.Context, all []*delivery) {
	all = lists.Filter(all, func(d *delivery) bool { return d.InDoubt > 0 || time.Since(d.endKnown) > maxEndAge })
	logEnds := l.offsets(ctx, lists.Filter(all, func(d *delivery) bool { return d.InDoubt > 0 }), logEnd)
	ends := l.offsets(ctx, lists.Filter(all, func(d *delivery) bool { return d.err == nil }), highWatermark)
	doubted := map[*delivery]int64{}
	for d, end := range ends {
		if d.InDoubt == 0 {
			d.end = max(d.end, end)
			d.endKnown = time.Now()
			continue
		}
		// The earliest answer counts, or others could keep the end ahead of the followers forever.
		// The log of a new leader may be shorter.
		d.doubtEnd = min(d.doubtEnd, logEnds[d])
		if end < d.doubtEnd {
			d.err = errUncommitted
		} else {
			doubted[d] = end
		}
	}
	l.findCopies(ctx, doubted)
}

// findCopies marks each batch as written that the log has below the given end.
func (l leader) findCopies(ctx context.Context, ends map[*delivery]int64) {
	var ranges []scan.Range
	byPartition := map[int32]*delivery{}
	for d, end := range ends {
		if end-d.end >= d.records() {
			ranges = append(ranges, scan.Range{Partition: d.number, From: d.end, To: end})
			byPartition[d.number] = d
		}
	}
	if len(ranges) == 0 {
		return
	}
	err := l.search(ctx, func(topic *scan.Topic) error {
		return topic.Batches(ctx, ranges, func(r scan.Range, b record.Batch) error {
			d := byPartition[r.Partition]
			if !d.isWritten && b.ProducerID() == d.batch.ProducerID() && b.BaseSequence() == d.batch.BaseSequence() {
				d.isWritten = true
				d.offset = b.BaseOffset()
			}
			return nil
		})
	})
	for _, d := range byPartition {
		switch {
		case err == nil || d.isWritten:
		case errors.Is(err, kerr.TopicAuthorizationFailed):
			d.isBlind = true // A user without Read has to repeat the batch. See doubles.go.
		default:
			d.err = request.Transient(fmt.Errorf("cannot tell whether the last batch is stored: %w", err))
		}
	}
}

// offsets returns the highWatermark or the logEnd of each partition, or else fails its delivery.
func (l leader) offsets(ctx context.Context, all []*delivery, replicaID int32) map[*delivery]int64 {
	if len(all) == 0 {
		return nil
	}
	var partitions []ident.TopicPartition
	for _, d := range all {
		partitions = append(partitions, ident.TopicPartition{Topic: l.topic.Name, Partition: d.number})
	}
	req := request.NewListOffsets(request.Latest, partitions...)
	req.ReplicaID = replicaID
	answers, unanswered := request.ListOffsets(ctx, l.broker, req)
	ends := map[*delivery]int64{}
	for i, d := range all {
		end, err := answers.Of(partitions[i])
		d.err = cmp.Or(unanswered, err)
		if d.err == nil {
			ends[d] = end
		}
	}
	return ends
}

// search lets read scan the topic, including open transactions. It fails if a part was unreadable.
// Several searches may run at the same time.
func (w *Writer) search(ctx context.Context, read func(*scan.Topic) error) error {
	var failure error
	o := scan.Options{Uncommitted: true, Patience: w.options.Patience}
	o.Skip = func(err error) {
		if !errors.Is(err, scan.ErrDeleted) { // Retention soon deletes old records, and any copy with them.
			failure = err
		}
	}
	o.Waiting = func(err error) {
		w.slowSearch.Do(func() { w.options.Warn(fmt.Sprintf("The command searches the log for a repeated batch, but %v", err)) })
	}
	topic, err := scan.Open(ctx, w.cluster, w.topic, o)
	if err == nil {
		err = read(topic)
	}
	return cmp.Or(err, failure)
}
