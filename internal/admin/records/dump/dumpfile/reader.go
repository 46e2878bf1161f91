package dumpfile

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"strings"

	"gregor/internal/base/words"
	"gregor/internal/protocol/record"
)

// The reasons why a file is refused.
var (
	ErrNoDump  = errors.New("the file was not written by gregor dump")
	ErrNewer   = errors.New("the file needs a newer release of gregor")
	ErrCut     = errors.New("the file is cut off")
	ErrDamaged = errors.New("the file is damaged")
)

// Reader reads a dump once, from its start to its end.
type Reader struct {
	Header Header

	in       *bufio.Reader
	size     int64
	position int64
	checksum uint32
	buffer   []byte
}

// NewReader reads the header of a dump of size bytes.
func NewReader(file io.ReaderAt, size int64) (*Reader, error) {
	r := &Reader{in: bufio.NewReaderSize(io.NewSectionReader(file, 0, size), int(min(size, bufferBytes))), size: size}
	// If Peek fails, the read below reports the cause.
	if start, _ := r.in.Peek(len(signature)); !strings.HasPrefix(signature, string(start)) {
		return nil, fmt.Errorf("%w, or its start is damaged; if it is compressed, unpack it first", ErrNoDump)
	}
	start, err := r.checked(len(signature) + versionBytes)
	if err != nil {
		return nil, err
	}
	if found := binary.BigEndian.Uint16(start[len(signature):]); found != version {
		return nil, fmt.Errorf("%w: it has format %d, and this release reads format %d", ErrNewer, found, version)
	}
	kind, content, err := r.frame()
	if err != nil {
		return nil, err
	}
	if kind != kindHeader {
		return nil, r.damaged(errors.New("the header is missing"))
	}
	return r, r.decode(content, &r.Header)
}

// Position returns the number of bytes that were read.
func (r *Reader) Position() int64 { return r.position }

// Checksum returns the checksum of the bytes that were read.
func (r *Reader) Checksum() uint32 { return r.checksum }

// Batches visits all batches, and returns the trailer. A batch is valid only during its visit. The
// file is known to be whole only when Batches has returned without an error.
func (r *Reader) Batches(visit func(partition int32, b record.Batch) error) (Trailer, error) {
	var records int64
	for {
		kind, content, err := r.frame()
		if err != nil {
			return Trailer{}, err
		}
		if kind == kindTrailer {
			return r.trailer(content, records)
		}
		partition, batch, err := r.batch(kind, content)
		if err != nil {
			return Trailer{}, r.damaged(err)
		}
		records += int64(batch.NumRecords())
		if err := visit(partition, batch); err != nil {
			return Trailer{}, err
		}
	}
}

func (r *Reader) batch(kind byte, content []byte) (int32, record.Batch, error) {
	if kind != kindBatch || len(content) <= partitionBytes {
		return 0, nil, errors.New("a frame is neither a batch nor the trailer")
	}
	partition := binary.BigEndian.Uint32(content)
	batch, rest, err := record.Next(content[partitionBytes:])
	switch {
	case err != nil:
		return 0, nil, err
	case partition >= uint32(r.Header.Partitions):
		return 0, nil, fmt.Errorf("the topic has no partition %d", partition)
	case len(rest) > 0 || batch.IsControl() || !batch.Codec().Valid():
		return 0, nil, errors.New("a frame is not one batch of records")
	}
	return int32(partition), batch, batch.CheckCRC()
}

func (r *Reader) trailer(content []byte, records int64) (t Trailer, err error) {
	err = r.decode(content, &t)
	switch {
	case err != nil:
	case t.Records != records:
		err = r.damaged(fmt.Errorf("it has %d records instead of %d", records, t.Records))
	case r.position < r.size:
		err = r.damaged(fmt.Errorf("the end of the dump is followed by %s", words.Count(r.size-r.position, "byte")))
	}
	return t, err
}

func (r *Reader) decode(content []byte, into interface{ check() error }) error {
	if err := json.Unmarshal(content, into); err != nil {
		return r.damaged(err)
	}
	if err := into.check(); err != nil {
		return r.damaged(err)
	}
	return nil
}

func (r *Reader) frame() (kind byte, content []byte, err error) {
	head, err := r.checked(frameHeadBytes)
	if err != nil {
		return 0, nil, err
	}
	kind = head[0]
	size := binary.BigEndian.Uint32(head[1:])
	if size > maxFrameBytes {
		return 0, nil, r.damaged(fmt.Errorf("a frame has %d bytes", size))
	}
	content, err = r.checked(int(size))
	return kind, content, err
}

// checked reads n bytes and the checksum after them. The bytes are valid until the next call.
func (r *Reader) checked(n int) ([]byte, error) {
	total := n + checksumBytes
	if int64(total) > r.size-r.position {
		return nil, fmt.Errorf("%w after %s; copy it again, or make a new dump", ErrCut, words.Count(r.size, "byte"))
	}
	r.buffer = slices.Grow(r.buffer[:0], total)[:total]
	if _, err := io.ReadFull(r.in, r.buffer); err != nil {
		// The cause is not wrapped, because the tools take io.EOF for a closed connection.
		return nil, fmt.Errorf("the file cannot be read after byte %d: %v", r.position, err)
	}
	r.position += int64(total)
	r.checksum = crc32.Update(r.checksum, castagnoli, r.buffer[:n])
	if r.checksum != binary.BigEndian.Uint32(r.buffer[n:]) {
		return nil, r.damaged(errors.New("a checksum is wrong"))
	}
	return r.buffer[:n], nil
}

func (r *Reader) damaged(cause error) error {
	return fmt.Errorf("%w near byte %d: %v; copy it again, or make a new dump", ErrDamaged, r.position, cause)
}
