package record

import "fmt"

// Field is a part of a record.
type Field int8

// These are the fields of a record, in the order in which they are visited. The two header fields
// repeat for each header.
const (
	KeyField Field = iota
	ValueField
	HeaderKeyField
	HeaderValueField
	EndOfRecord // EndOfRecord follows the last field, and has no bytes.
)

// VisitFields calls visit with the first frontBytes bytes of each field of each record, or with nil
// for a null field. The bytes are valid only during the call.
//
// It returns the same errors as [Batch.Records]. But large records or many headers cost it no extra
// memory, so it is safe for untrusted batches.
func (b Batch) VisitFields(frontBytes int, visit func(f Field, front []byte)) error {
	s, err := openSource(b.Codec(), b.Payload(), MaxDecompressedBytes)
	if err != nil {
		return b.at(err)
	}
	w := walker{s: s}
	defer w.s.close()
	for i := range b.NumRecords() {
		w.visitRecord(frontBytes, visit)
		if w.err != nil {
			return b.at(fmt.Errorf("record %d of %d: %w", i, b.NumRecords(), w.err))
		}
		visit(EndOfRecord, nil)
	}
	return b.checkEnd(&w.s)
}

func (w *walker) visitRecord(frontBytes int, visit func(Field, []byte)) {
	w.left, _, w.err = w.s.varlong(maxVarint)
	w.skip(1)            // attributes
	w.number(maxVarlong) // timestamp
	w.number(maxVarint)  // offset
	w.visitField(KeyField, frontBytes, visit)
	w.visitField(ValueField, frontBytes, visit)
	for headers := w.number(maxVarint); headers > 0 && w.err == nil; headers-- {
		w.visitField(HeaderKeyField, frontBytes, visit)
		w.visitField(HeaderValueField, frontBytes, visit)
	}
	if w.left != 0 {
		w.fail(invalidf("record has invalid field lengths"))
	}
}

func (w *walker) visitField(f Field, frontBytes int, visit func(Field, []byte)) {
	size := w.number(maxVarint)
	switch {
	case w.err != nil:
		return
	case size == -1:
		visit(f, nil)
		return
	case size < 0 || size > w.left:
		w.fail(invalidf("field of %d bytes, but only %d are left in the record", size, w.left))
		return
	}
	front, err := w.s.take(int(min(size, int64(frontBytes))))
	if err != nil {
		w.fail(err)
		return
	}
	visit(f, front)
	w.left -= int64(len(front))
	w.skip(size - int64(len(front)))
}
