package share

import (
	"bytes"
	"fmt"
	"strconv"
	"time"

	"gregor/internal/protocol/record"
)

const (
	// letterBatchBytes limits the size of a batch of several dead letters, which bounds the memory
	// that sendDeadLetters uses.
	letterBatchBytes = 1 << 20
	// laterInBatchBytes is the most that a record grows when it follows other records in a batch.
	// Its offset delta and length may then need longer varints.
	laterInBatchBytes = 5
)

// letter is a message for the dead-letter queue. It describes a record that the share group has
// given up on.
type letter struct {
	offset     int64
	deliveries int16
	rejected   bool   // true if a consumer rejected the record, false if it was delivered too often
	key, value []byte // copied from the original record, or nil
}

// letterWriter collects dead letters, and writes them in batches within the queue's size limit.
type letterWriter struct {
	d       *delivery
	q       *queue
	pending []letter
	bytes   int // upper bound of the size of pending as one batch
	builder *record.Builder
}

func newLetterWriter(d *delivery, q *queue) *letterWriter {
	return &letterWriter{d: d, q: q, bytes: record.HeaderSize, builder: record.NewBuilder(record.BuilderOptions{})}
}

// add adds a record for the dead-letter queue to the pending batch. If the batch is full, it is
// written first.
func (w *letterWriter) add(l letter) error {
	if !w.q.copies {
		l.key = nil
		l.value = nil
	}
	alone := w.encode(l)
	size := alone - record.HeaderSize + laterInBatchBytes
	if w.bytes+size > min(w.q.maxBytes, letterBatchBytes) {
		if err := w.flush(); err != nil {
			return err
		}
	}
	if alone > w.q.maxBytes {
		return w.q.tooLarge(l)
	}
	l.key = bytes.Clone(l.key)
	l.value = bytes.Clone(l.value)
	w.pending = append(w.pending, l)
	w.bytes += size
	return nil
}

func (w *letterWriter) flush() error {
	if len(w.pending) == 0 {
		return nil
	}
	err := w.write(w.pending)
	w.pending = nil
	w.bytes = record.HeaderSize
	return err
}

// write produces letters as one batch, and waits until it is committed. The leader may refuse the
// batch as too large although it is within max.message.bytes: the topic's compression can enlarge
// it, segments may be smaller, or the leader may have another default. In that case write splits
// the batch and retries.
func (w *letterWriter) write(letters []letter) error {
	p := w.d.p
	if err := p.ctx.Err(); err != nil {
		return err
	}
	w.encode(letters...)
	err := p.m.produce(p.ctx, w.q.topic, w.q.partition, w.builder.Build())
	switch {
	case err == nil:
		w.d.finish(letters[len(letters)-1].offset)
		return nil
	case !isTooLarge(err):
		return w.q.withAdvice(err)
	case len(letters) > 1:
		half := len(letters) / 2
		if err := w.write(letters[:half]); err != nil {
			return err
		}
		return w.write(letters[half:])
	}
	return w.q.tooLarge(letters[0])
}

// encode resets the builder, appends letters to it, and returns the size of the batch.
func (w *letterWriter) encode(letters ...letter) int {
	w.builder.Reset(record.BuilderOptions{})
	timestamp := time.Now().UnixMilli() + w.q.aheadMs
	for _, l := range letters {
		if w.q.compacted && l.key == nil {
			l = w.withOwnKey(l)
		}
		w.builder.Append(timestamp, l.key, l.value, w.headers(l)...)
	}
	return w.builder.Len()
}

// withOwnKey sets the key of a record for the dead-letter topic, because a compacted topic requires
// keys. The key consists of the group and the original record's partition and offset, so compaction
// removes only duplicates. A null value is replaced by an empty one, so that the record is not a
// tombstone.
func (w *letterWriter) withOwnKey(l letter) letter {
	l.key = fmt.Appendf(nil, "%s:%d", w.d.p.key.String(), l.offset)
	if l.value == nil {
		l.value = []byte{}
	}
	return l
}

// headers returns Kafka's headers of a dead letter.
func (w *letterWriter) headers(l letter) []record.Header {
	p := w.d.p
	why := "Offset delivery count exceeded the threshold."
	if l.rejected {
		why = "Offset rejected by client."
	}
	return []record.Header{
		{Key: "__dlq.errors.topic", Value: []byte(p.replica.Topic())},
		{Key: "__dlq.errors.partition", Value: strconv.AppendInt(nil, int64(p.key.Partition), 10)},
		{Key: "__dlq.errors.offset", Value: strconv.AppendInt(nil, l.offset, 10)},
		{Key: "__dlq.errors.group", Value: []byte(p.key.Group)},
		{Key: "__dlq.errors.delivery.count", Value: strconv.AppendInt(nil, int64(l.deliveries), 10)},
		{Key: "__dlq.errors.message", Value: []byte(why)},
	}
}
