package scan

import (
	"fmt"

	"gregor/internal/protocol/record"
)

// These are the sizes of a record.Record and a record.Header, without the bytes that they refer to.
const (
	recordBytes = 96
	headerBytes = 40
)

// decoded holds the records of one batch, and reuses its memory for the next batch. The records are
// copied, because a merge holds a batch of each partition, and an open decompressor is large.
type decoded struct {
	left    []record.Record // left is the end of all, which the visitor has not seen.
	all     []record.Record
	headers []record.Header
	data    []byte
	// nameBytes is the size of the headers' names, which are not in data.
	nameBytes int
}

func (d *decoded) heldBytes() int {
	return cap(d.all)*recordBytes + cap(d.headers)*headerBytes + cap(d.data) + d.nameBytes
}

func (d *decoded) usedBytes() int {
	return len(d.all)*recordBytes + len(d.headers)*headerBytes + len(d.data) + d.nameBytes
}

// read replaces the records with those of b that are wanted. After an error there are none.
func (d *decoded) read(b record.Batch, wanted Range, o *Options) error {
	*d = decoded{all: d.all[:0], headers: d.headers[:0], data: d.data[:0]}
	if cap(d.data) < len(b) {
		d.data = make([]byte, 0, len(b)+len(b)/8)
	}
	for r, err := range b.RecordsWithin(o.MaxBatchBytes) {
		if err != nil {
			return err
		}
		if int64(d.usedBytes()+len(r.Headers)*headerBytes) > 2*max(o.MaxBatchBytes, int64(len(b))) {
			return fmt.Errorf("%w: it has too many records or headers", record.ErrTooLarge)
		}
		if wanted.From <= r.Offset && r.Offset < wanted.To && (o.Keep == nil || o.Keep(r.Timestamp)) {
			d.add(r)
		}
	}
	d.left = d.all
	return nil
}

func (d *decoded) add(r record.Record) {
	r.Key = d.copyOf(r.Key)
	r.Value = d.copyOf(r.Value)
	if len(r.Headers) > 0 {
		start := len(d.headers)
		for _, h := range r.Headers {
			d.headers = append(d.headers, record.Header{Key: h.Key, Value: d.copyOf(h.Value)})
			d.nameBytes += len(h.Key)
		}
		r.Headers = d.headers[start:len(d.headers):len(d.headers)]
	}
	d.all = append(d.all, r)
}

func (d *decoded) copyOf(field []byte) []byte {
	switch {
	case field == nil:
		return nil
	case len(field) == 0:
		return []byte{}
	}
	start := len(d.data)
	d.data = append(d.data, field...)
	return d.data[start:len(d.data):len(d.data)]
}

// first returns a copy of the next records, up to maxBytes.
func (d *decoded) first(maxBytes int) (kept decoded) {
	for _, r := range d.left {
		size := recordBytes + len(r.Key) + len(r.Value)
		for _, h := range r.Headers {
			size += headerBytes + len(h.Key) + len(h.Value)
		}
		if kept.usedBytes()+size > maxBytes {
			break
		}
		kept.add(r)
	}
	kept.left = kept.all
	return kept
}
