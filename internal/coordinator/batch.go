package coordinator

import (
	"slices"

	"gregor/internal/protocol/record"
)

// batch collects the records that the state machine has produced, until they are appended to the
// log. The machine identifies records by sequence numbers, called positions, and not by offsets. So
// batch also translates the log's high watermark into a position.
type batch struct {
	builder   *record.Builder
	size      int   // upper bound of the encoded size of pending, without the batch header
	position  int64 // sequence number of the last applied record
	committed int64 // sequence number of the last committed record
	marks     []mark
	pending   []Record
}

// mark describes the end of an appended batch:
//   - next: the offset after the batch
//   - position: the state machine's sequence number of the batch's last record
//
// Once the high watermark reaches mark.next, all records up to mark.position are committed.
type mark struct{ next, position int64 }

// recordOverhead is an upper bound of the bytes that a record needs besides its key, value and
// headers.
const recordOverhead = 32

// headerOverhead is an upper bound of the bytes that encode the key length and the value length of
// a record header.
const headerOverhead = 10

// Size returns an upper bound of the bytes that r needs in a batch.
func (r *Record) Size() int {
	size := recordOverhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	return size
}

// sizeOf returns an upper bound of the encoded size of records, without the batch header.
func sizeOf(records []Record) int {
	size := 0
	for i := range records {
		size += records[i].Size()
	}
	return size
}

func (b *batch) add(records []Record, size int) {
	b.pending = append(b.pending, records...)
	b.size += size
}

// encode returns the pending records as one batch, all with the timestamp now.
func (b *batch) encode(now int64) []byte { return b.encodeAs(record.BuilderOptions{}, b.pending, now) }

func (b *batch) encodeAs(o record.BuilderOptions, records []Record, now int64) []byte {
	if b.builder == nil {
		b.builder = record.NewBuilder(o)
	} else {
		b.builder.Reset(o)
	}
	for i := range records {
		b.builder.Append(now, records[i].Key, records[i].Value, records[i].Headers...)
	}
	return b.builder.Build()
}

// appended empties the batch after it was appended. next is the offset after its last record.
func (b *batch) appended(next int64) {
	b.marks = append(b.marks, mark{next, b.position})
	clear(b.pending)
	b.pending = b.pending[:0]
	b.size = 0
}

// commit handles a new high watermark. It returns the sequence number of the last committed record,
// and whether that number has changed.
func (b *batch) commit(watermark int64) (position int64, moved bool) {
	n := 0
	for n < len(b.marks) && b.marks[n].next <= watermark {
		b.committed = b.marks[n].position
		n++
	}
	b.marks = slices.Delete(b.marks, 0, n)
	return b.committed, n > 0
}
