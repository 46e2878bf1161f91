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

// errRecordGone means that the log will not return a record again: it is deleted, truncated or damaged.
var errRecordGone = errors.New("the record cannot be read")

// deadReader finds dead records in the log. It reads each batch once, however many ranges lie in it, and holds one at a time.
type deadReader struct {
	p      *partition
	left   []flight.Dead // the first contains next
	next   int64
	found  func(letter) error // the key and the value are valid until it returns
	passed int64              // bytes that were read or decoded on the way to the records
}

func newDeadReader(p *partition, dead []flight.Dead, found func(letter) error) *deadReader {
	return &deadReader{p: p, left: dead, next: dead[0].First, found: found}
}

// rest returns how long the next delivery should wait. A consumer can reject the records of a large batch one by one, and each
// delivery decodes that batch from its start. The pause is several times what that takes, so the rejections meanwhile share the next
// reading, and the work grows with the time that the consumer takes, not with the square of the batch.
func (r *deadReader) rest() time.Duration {
	const perByte = 20 * time.Nanosecond
	return min(time.Duration(r.passed)*perByte, 5*time.Second)
}

// readAll calls found for each dead record, in order. A record that cannot be read any more has no key and no value.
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

// isBefore reports whether a dead record before an offset is left.
func (r *deadReader) isBefore(end int64) bool { return len(r.left) > 0 && r.next < end }

// moveTo goes to the first dead record from an offset on.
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

// unreadable passes the dead records before an offset without their contents.
func (r *deadReader) unreadable(end int64) error {
	for r.isBefore(end) {
		if err := r.emit(nil, nil); err != nil {
			return err
		}
	}
	return nil
}

// gap handles the dead offsets before end, at which compaction has left no record. One that a consumer has rejected had a record
// until then, so it gets a letter. The others were locked with their batch, and need not have had a record when it was delivered.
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

// batchAt returns the batch with an offset, or the next one if compaction has removed it. A remote record that cannot be read now is
// not gone: its letter waits.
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
