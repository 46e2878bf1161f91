package dumpfile

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"

	"gregor/internal/base/words"
	"gregor/internal/protocol/record"
)

// Writer writes a dump. The dump is valid only after Finish.
type Writer struct {
	out      *bufio.Writer
	checksum uint32
	records  int64
}

// NewWriter begins a dump.
func NewWriter(out io.Writer, h Header) (*Writer, error) {
	if err := h.check(); err != nil {
		return nil, err
	}
	w := &Writer{out: bufio.NewWriterSize(out, bufferBytes)}
	if err := w.checked(binary.BigEndian.AppendUint16([]byte(signature), version)); err != nil {
		return nil, err
	}
	return w, w.jsonFrame(kindHeader, h)
}

// Batch appends a batch of committed records. The batches of a partition must come in their order.
func (w *Writer) Batch(partition int32, b record.Batch) error {
	w.records += int64(b.NumRecords())
	return w.frame(kindBatch, binary.BigEndian.AppendUint32(nil, uint32(partition)), b)
}

// Records returns the number of records so far.
func (w *Writer) Records() int64 { return w.records }

// Finish writes the trailer and everything that is still buffered.
func (w *Writer) Finish(c Catalog) error {
	if err := w.jsonFrame(kindTrailer, Trailer{Records: w.records, Catalog: c}); err != nil {
		return err
	}
	return w.out.Flush()
}

func (w *Writer) jsonFrame(kind byte, content any) error {
	text, err := json.Marshal(content)
	if err != nil {
		return err
	}
	return w.frame(kind, nil, text)
}

func (w *Writer) frame(kind byte, prefix, content []byte) error {
	size := len(prefix) + len(content)
	if size > maxFrameBytes {
		return fmt.Errorf("a dump cannot hold a batch of %s; the limit is %s", words.Size(size), words.Size(maxFrameBytes))
	}
	if err := w.checked(binary.BigEndian.AppendUint32([]byte{kind}, uint32(size))); err != nil {
		return err
	}
	return w.checked(prefix, content)
}

// checked writes the parts, and then the checksum of the file so far. Earlier checksums are left
// out of the sum, because a CRC that is fed its own value can forget the bytes before it.
func (w *Writer) checked(parts ...[]byte) error {
	for _, part := range parts {
		w.checksum = crc32.Update(w.checksum, castagnoli, part)
		if _, err := w.out.Write(part); err != nil {
			return err
		}
	}
	_, err := w.out.Write(binary.BigEndian.AppendUint32(w.out.AvailableBuffer(), w.checksum))
	return err
}
