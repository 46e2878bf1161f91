package share

import (
	"context"
	"errors"
	"time"

	"gregor/internal/coordinator/share/flight"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"
)

// errRecordGone means that the log will not return a record again: it is deleted, truncated or
// damaged.
var errRecordGone = errors.New("the record cannot be read")

// deadReader reads the records that are bound for the dead-letter queue from the log. It reads each
// batch once, however many of these records it contains, and keeps only one batch in memory.
type deadReader struct {
	p    *partition
	left []flight.Dead // the offset ranges still to read; left[0] contains the next offset
	next int64
	// found is called with each record for the dead-letter queue. It must copy the key and value if
	// it keeps them.
	found  func(letter) error
	passed int64 // bytes read or skipped so far, as a measure of the work done
}

func newDeadReader(p *partition, dead []flight.Dead, found func(letter) error) *deadReader {
	return &deadReader{p: p, left: dead, next: dead[0].First, found: found}
}

// cooldown returns how long to pause before the next write to the dead-letter queue.
//
// A consumer can reject the records of a large batch one by one. Decoding the batch again for each
// of them would take quadratic time. So the pause grows with the number of bytes read. Rejections
// accumulate meanwhile, and one read serves them all.
func (r *deadReader) cooldown() time.Duration {
	const perByte = 20 * time.Nanosecond
	return min(time.Duration(r.passed)*perByte, 5*time.Second)
}

// readAll reads the records that are due for the dead-letter queue, and passes them to r.found in
// order. A record that can no longer be read is passed without key and value.
func (r *deadReader) readAll() error {
	for len(r.left) > 0 {
		b, err := r.p.batchAt(r.next)
		switch {
		case errors.Is(err, errRecordGone):
			err = r.unreadable(r.next + 1)
		case err == nil:
			err = r.readBatch(b)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *deadReader) readBatch(b record.Batch) error {
	r.passed += int64(len(b))
	if b.IsControl() {
		err := r.gap(b.BaseOffset())
		r.moveTo(b.NextOffset())
		return err
	}
	for rec, err := range b.Records() {
		if err != nil {
			return r.unreadable(b.NextOffset())
		}
		if err := r.gap(rec.Offset); err != nil {
			return err
		}
		if !r.isBefore(b.NextOffset()) {
			return nil
		}
		if rec.Offset < r.next {
			r.passed += int64(sizeOf(rec))
			continue
		}
		if err := r.emit(rec.Key, rec.Value); err != nil {
			return err
		}
	}
	return r.gap(b.NextOffset())
}

// isBefore reports whether a record below the given offset remains to be read for the dead-letter
// queue.
func (r *deadReader) isBefore(end int64) bool { return len(r.left) > 0 && r.next < end }

// moveTo advances to the first record at or after offset that is due for the dead-letter queue.
func (r *deadReader) moveTo(offset int64) {
	for len(r.left) > 0 && r.left[0].Last < offset {
		r.left = r.left[1:]
	}
	if len(r.left) > 0 {
		r.next = max(r.next, offset, r.left[0].First)
	}
}

func (r *deadReader) emit(key, value []byte) error {
	l := letter{offset: r.next, deliveries: r.left[0].Deliveries, rejected: r.left[0].Rejected, key: key, value: value}
	r.moveTo(r.next + 1)
	return r.found(l)
}

// unreadable handles records that are due for the dead-letter queue, but cannot be read from the
// log. It emits a dead letter without key and value for each of them below the given offset.
func (r *deadReader) unreadable(end int64) error {
	for r.isBefore(end) {
		if err := r.emit(nil, nil); err != nil {
			return err
		}
	}
	return nil
}

// gap handles the offsets below end that are due for the dead-letter queue, but whose records
// compaction has removed.
//
// If a consumer explicitly rejected an offset, it saw a record there, so a dead letter without key
// and value is emitted. Other offsets are skipped. Consumers acquire whole ranges of offsets, so
// those records may have been removed before any consumer saw them.
func (r *deadReader) gap(end int64) error {
	for r.isBefore(end) {
		until := min(end, r.left[0].Last+1)
		if r.left[0].Rejected {
			if err := r.unreadable(until); err != nil {
				return err
			}
		}
		r.moveTo(until)
	}
	return nil
}

// sizeOf estimates the size of a record in a batch.
func sizeOf(r record.Record) int {
	size := 32 + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += 10 + len(h.Key) + len(h.Value)
	}
	return size
}

// batchAt returns the batch that contains offset, or the next batch if compaction has removed it.
// It returns errRecordGone if the record is lost for good. Other errors, such as an outage of the
// remote store, should be retried.
func (p *partition) batchAt(offset int64) (record.Batch, error) {
	if offset < p.replica.StartOffset() {
		return nil, errRecordGone
	}
	o := p.readOptions(offset, 1, true)
	o.Committed = false
	ctx, cancel := context.WithTimeout(p.ctx, remoteTimeout)
	defer cancel()
	res, err := p.replica.ReadWaiting(ctx, o)
	switch {
	case errors.Is(err, log.ErrOffsetOutOfRange), record.IsBadBatch(err):
		return nil, errRecordGone
	case err != nil:
		return nil, err
	case res.Slice.Len() == 0 && offset >= res.HighWatermark && offset < p.replica.Log().EndOffset():
		return nil, replica.ErrOffsetNotAvailable // a new leader does not know yet that the record is committed
	case res.Slice.Len() == 0:
		return nil, errRecordGone
	}
	defer res.Slice.Close()
	bytes, err := res.Slice.Bytes()
	if err != nil {
		return nil, err
	}
	b, _, err := record.Next(bytes)
	if err != nil || b.CheckCRC() != nil || b.LastOffset() < offset {
		return nil, errRecordGone
	}
	return b, nil
}
