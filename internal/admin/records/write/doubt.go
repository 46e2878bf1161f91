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
// The search cannot see a request that is still on its way. The broker usually still recognizes the
// repetition then. If it has forgotten the producer just at that moment, the repetition gets a
// later offset, and its acknowledgement has committed the first copy too. So a second search, up to
// that offset, finds the first copy, and the writer fails with both offsets.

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
	copies, err := l.search(ctx, doubted)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return // A user without Read has to repeat the batch, and lookAfter tells what that has done.
	}
	for d, end := range doubted {
		switch offsets := copies[d]; {
		case len(offsets) > 0:
			d.isWritten = true
			d.offset = offsets[0]
			if len(offsets) > 1 {
				d.err = storedTwice(offsets[0], offsets[1])
			}
		case err != nil && d.fitsBelow(end):
			d.err = request.Transient(fmt.Errorf("cannot tell whether the last batch is stored: %w", err))
		}
	}
}

// lookAfter fails the repeated batches that the broker has stored again.
func (l leader) lookAfter(ctx context.Context, all []*delivery) {
	ends := map[*delivery]int64{}
	for _, d := range all {
		ends[d] = d.offset
	}
	copies, err := l.search(ctx, ends)
	for _, d := range all {
		switch {
		case len(copies[d]) > 0:
			d.err = storedTwice(copies[d][0], d.offset)
		case err != nil && d.fitsBelow(d.offset):
			// The cause is not wrapped, because no retry can undo this.
			d.err = fmt.Errorf("the broker may have stored a repeated batch twice, at the offset %d and between %d and there; "+
				"the log cannot be searched: %v", d.offset, d.end, scan.Denied(err, "Read", l.topic.Name))
		}
	}
}

func storedTwice(first, second int64) error {
	return fmt.Errorf("the broker has stored a repeated batch twice, at the offsets %d and %d", first, second)
}

// fitsBelow reports whether the log has room for a copy of the batch below an offset.
func (d *delivery) fitsBelow(offset int64) bool { return offset-d.end >= d.records() }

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

// search returns the offsets at which the log has each batch, below the given ends. It returns what
// it has found also after an error.
func (l leader) search(ctx context.Context, ends map[*delivery]int64) (map[*delivery][]int64, error) {
	var ranges []scan.Range
	byPartition := map[int32]*delivery{}
	for d, end := range ends {
		if d.fitsBelow(end) {
			ranges = append(ranges, scan.Range{Partition: d.number, From: d.end, To: end})
			byPartition[d.number] = d
		}
	}
	if len(ranges) == 0 {
		return nil, nil
	}
	var failure error
	topic, err := scan.Open(ctx, l.cluster, l.topic.Name, scan.Options{Uncommitted: true, Patience: l.patience, Skip: func(err error) {
		if !errors.Is(err, scan.ErrDeleted) { // Retention soon deletes old records, and any copy with them.
			failure = err
		}
	}})
	if err != nil {
		return nil, err
	}
	copies := map[*delivery][]int64{}
	err = topic.Batches(ctx, ranges, func(r scan.Range, b record.Batch) error {
		d := byPartition[r.Partition]
		if b.ProducerID() == d.batch.ProducerID() && b.BaseSequence() == d.batch.BaseSequence() {
			copies[d] = append(copies[d], b.BaseOffset())
		}
		return nil
	})
	return copies, cmp.Or(err, failure)
}
