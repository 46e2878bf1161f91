package nats

import (
	"encoding/binary"
	"fmt"
	"time"
)

// frame is an encoded request for a partition, with records of equal size. It is reused by
// rewriting the numbers in its reply subjects.
//
// For a single record, the reply subject ends in the slot number of its request. For a record of a
// batch (ADR-50), the subject contains the record's position in the batch, and the server
// periodically reports up to which position it has stored the batch.
type frame struct {
	bytes   []byte
	records []int // the byte position of each record
	digits  []int // the byte position of the number in each reply subject
	turn    int   // the partition's index among the connection's partitions
	sent    int   // the number of records of the batch sent so far
	stored  int   // the number of records that the server has confirmed
}

// digits is the width of the number in a reply subject.
const digits = 12

// add appends a record, and leaves room for its number between the texts before and after.
func (f *frame) add(before, after string, record []byte) {
	f.bytes = append(f.bytes, before...)
	f.digits = append(f.digits, len(f.bytes))
	f.bytes = fmt.Appendf(f.bytes, "%0*d%s %d\r\n", digits, 0, after, len(record))
	f.records = append(f.records, len(f.bytes))
	f.bytes = append(append(f.bytes, record...), '\r', '\n')
}

func (f *frame) number(at, n int) {
	for i := at + digits - 1; i >= at; n, i = n/10, i-1 {
		f.bytes[i] = byte('0' + n%10)
	}
}

func (f *frame) stamp(due time.Time) {
	for _, at := range f.records {
		binary.BigEndian.PutUint64(f.bytes[at:], uint64(due.UnixNano()))
	}
}

// slot writes slot number n into the reply subjects of all records.
func (f *frame) slot(n int) {
	for _, at := range f.digits {
		f.number(at, n)
	}
}

// inBatch gives the records the next positions in the batch.
func (f *frame) inBatch() {
	const start, appended = '0', '1'
	for _, at := range f.digits {
		f.sent++
		f.number(at, f.sent)
		f.bytes[at+digits+1] = appended
		if f.sent == 1 {
			f.bytes[at+digits+1] = start
		}
	}
}
