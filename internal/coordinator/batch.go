package coordinator

import (
	"slices"

	"gregor/internal/protocol/record"
)

// batch has the records that are decided but not appended yet. It also knows which offsets must be committed for
// which positions.
type batch struct {
	builder   *record.Builder
	size      int   // upper limit of the encoded size in bytes without the header; 0 if there are no records
	position  int64 // of the last applied record
	committed int64 // last committed position
	marks     []mark
	pending   []Record
}

// mark says that the records up to position have offsets below next.
type mark struct{ next, position int64 }

// recordOverhead is an upper limit for what a record needs besides key and value: length, attributes, deltas and
// lengths.
const recordOverhead = 32

// headerOverhead is an upper limit for the two lengths in a header of a record.
const headerOverhead = 10

// sizeOf returns an upper limit for the size of records in a batch, without its header.
func sizeOf(records []Record) int {
	size := 0
	for i := range records {
		size += recordOverhead + len(records[i].Key) + len(records[i].Value)
		for _, h := range records[i].Headers {
			size += headerOverhead + len(h.Key) + len(h.Value)
		}
	}
	return size
}

func (b *batch) add(records []Record, size int) {
	b.pending = append(b.pending, records...)
	b.size += size
}

// encode returns the encoded batch. All records have the time of the append.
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

// commit handles a new high watermark. It returns the last committed position, and whether that changed.
func (b *batch) commit(watermark int64) (position int64, moved bool) {
	n := 0
	for n < len(b.marks) && b.marks[n].next <= watermark {
		b.committed = b.marks[n].position
		n++
	}
	b.marks = slices.Delete(b.marks, 0, n)
	return b.committed, n > 0
}
