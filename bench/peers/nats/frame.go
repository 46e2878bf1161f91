package nats

import (
	"encoding/binary"
	"fmt"
	"time"
)

// frame is a pre-encoded NATS publish request for one partition, with records of equal size. Each
// record has a reply subject that contains a number. To reuse the frame, only these numbers are
// overwritten.
//
// When records are published singly, the number identifies the in-flight request. In batch
// publishing (NATS ADR-50), it is the record's position in the batch. The server then periodically
// acknowledges the highest position that it has stored.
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

// inBatch numbers the frame's records for NATS batch publishing, continuing from the last record
// sent.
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
