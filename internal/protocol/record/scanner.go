package record

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync"
)

// Scanner reads record batches, or just their headers, from a file. It uses a buffer of bounded
// size, except in [Scanner.Batch], which returns a whole batch.
//
// The methods take a limit, the file position at which the batches end. Their results are valid
// until the next call. An invalid batch causes ErrTruncated (it extends beyond the limit),
// ErrCorrupt or ErrOldMagic. All other errors come from reading the file.
type Scanner struct {
	f io.ReaderAt
	// chunk is the usual number of bytes to read at once.
	chunk int64
	// piece is the number of bytes to read at once in a large batch or during a search. It equals
	// max(chunk, minPieceBytes).
	piece int64
	buf   []byte
	at    int64 // position in the file of buf[0]
	head  [HeaderSize]byte
}

const (
	minPieceBytes = 64 << 10
	// maxKeptBytes is the size of the largest buffer that is reused.
	maxKeptBytes = 4 << 20
)

var scanners = sync.Pool{New: func() any { return new(Scanner) }}

// NewScanner returns a Scanner from a pool. The caller must call Close. chunkBytes is the size of
// each read: pass a large value to scan a whole file, and a small value to read a single batch.
func NewScanner(f io.ReaderAt, chunkBytes int) *Scanner {
	s := scanners.Get().(*Scanner)
	s.f, s.chunk, s.at, s.buf = f, int64(chunkBytes), 0, s.buf[:0]
	s.piece = max(s.chunk, minPieceBytes)
	return s
}

// Close returns the scanner to the pool. Bytes that the scanner has returned must not be used
// afterwards.
func (s *Scanner) Close() {
	if cap(s.buf) > maxKeptBytes {
		s.buf = nil
	}
	s.f = nil
	scanners.Put(s)
}

// bytes returns n bytes at a position. If they are not buffered, it reads max(n, ahead) bytes from
// the file, but not beyond limit.
func (s *Scanner) bytes(pos int64, n int, ahead int64, limit int64) ([]byte, error) {
	if pos >= s.at && pos+int64(n) <= s.at+int64(len(s.buf)) {
		return s.buf[pos-s.at:][:n], nil
	}
	want := int(min(max(int64(n), ahead), limit-pos))
	if want < n {
		return nil, io.ErrUnexpectedEOF
	}
	if cap(s.buf) < want {
		s.buf = make([]byte, 0, want)
	}
	s.at, s.buf = pos, s.buf[:want]
	got, err := s.f.ReadAt(s.buf, pos)
	s.buf = s.buf[:got]
	if got >= n {
		return s.buf[:n], nil
	}
	s.buf = s.buf[:0]
	if err == nil || errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return nil, err
}

// Header returns the header of the batch at a position and the size of the batch. It does not check
// the checksum.
func (s *Scanner) Header(pos, limit int64) (b Batch, sizeBytes int64, err error) {
	// Require only the bytes up to the magic, and not a whole batch header. A valid message of
	// format v0 or v1 may be shorter than that header. If it were reported as truncated, log
	// recovery would delete it.
	const throughMagic = magicAt + 1
	have := min(limit-pos, HeaderSize)
	if have < throughMagic {
		return nil, 0, fmt.Errorf("%w: %d bytes at position %d", ErrTruncated, limit-pos, pos)
	}
	head, err := s.bytes(pos, int(have), s.chunk, limit)
	if err != nil {
		return nil, 0, err
	}
	size, err := SizeOf(head)
	if err != nil {
		return nil, 0, fmt.Errorf("at position %d: %w", pos, err)
	}
	switch magic := head[magicAt]; {
	case magic < Magic:
		return nil, 0, s.oldMessage(pos, size, limit)
	case magic > Magic || size < HeaderSize:
		return nil, 0, fmt.Errorf("%w: magic %d and size %d at position %d", ErrCorrupt, magic, size, pos)
	case size > limit-pos || have < HeaderSize:
		return nil, 0, fmt.Errorf("%w: %d of %d bytes at position %d", ErrTruncated, limit-pos, size, pos)
	}
	return Batch(head), size, nil
}

// oldMessage returns the error for bytes whose magic suggests an old message format. If their
// checksum is valid, the error is ErrOldMagic. Otherwise it is ErrCorrupt: a torn write often
// leaves zeros, which look like magic 0.
func (s *Scanner) oldMessage(pos, size, limit int64) error {
	if size <= limit-pos {
		head := Message(s.head[:copy(s.head[:], s.buf[pos-s.at:])])
		sum, err := s.sum(crc32.IEEETable, pos+magicAt, pos+size, limit)
		if err != nil {
			return err
		}
		if sum == head.CRC() {
			return fmt.Errorf("%w: magic %d at position %d", ErrOldMagic, head.Magic(), pos)
		}
	}
	return fmt.Errorf("%w: neither a batch nor an old message at position %d", ErrCorrupt, pos)
}

// sum computes the checksum of a range of the file, one piece at a time. It starts with the bytes
// that are already buffered, so that no byte is read twice.
func (s *Scanner) sum(table *crc32.Table, from, to, limit int64) (sum uint32, err error) {
	for from < to {
		ahead := max(s.chunk, min(s.piece, to-from))
		if _, err := s.bytes(from, 1, ahead, limit); err != nil {
			return 0, err
		}
		p := s.buf[from-s.at : min(to-s.at, int64(len(s.buf)))]
		sum = crc32.Update(sum, table, p)
		from += int64(len(p))
	}
	return sum, nil
}

// Batch returns the whole batch at a position, however large it is. It does not check the checksum.
func (s *Scanner) Batch(pos, limit int64) (Batch, error) {
	_, size, err := s.Header(pos, limit)
	if err != nil {
		return nil, err
	}
	b, err := s.bytes(pos, int(size), s.chunk, limit)
	return Batch(b), err
}

// Check is like Header, but also verifies the checksum. It reads a large batch in pieces.
func (s *Scanner) Check(pos, limit int64) (b Batch, sizeBytes int64, err error) {
	b, size, err := s.Header(pos, limit)
	if err != nil {
		return nil, 0, err
	}
	b = Batch(s.head[:copy(s.head[:], b)])
	sum, err := s.sum(castagnoli, pos+attributesAt, pos+size, limit)
	if err == nil {
		err = b.compareCRC(sum)
	}
	if err != nil {
		return nil, 0, err
	}
	return b, size, nil
}

// Find searches the file byte by byte for the next batch, and returns its position. It accepts a
// batch if its checksum is valid and fits(header) is true.
func (s *Scanner) Find(from, limit int64, fits func(header Batch) bool) (pos int64, found bool, err error) {
	for pos = from; limit-pos >= HeaderSize; pos++ {
		if _, err := s.bytes(pos, HeaderSize, s.piece, limit); err != nil {
			if errors.Is(err, io.ErrUnexpectedEOF) {
				err = nil // the file is shorter than expected
			}
			return 0, false, err
		}
		buffered := s.buf[pos-s.at:]
		// starts is the number of positions in the buffer at which a whole header fits.
		starts := len(buffered) - HeaderSize + 1
		i := bytes.IndexByte(buffered[magicAt:magicAt+starts], Magic)
		if i < 0 {
			pos += int64(starts) - 1
			continue
		}
		pos += int64(i)
		head := Batch(buffered[i:][:HeaderSize])
		if size, err := SizeOf(head); err != nil || size < HeaderSize || size > limit-pos || !fits(head) {
			continue
		}
		switch _, _, err := s.Check(pos, limit); {
		case err == nil:
			return pos, true, nil
		case !IsBadBatch(err) && !errors.Is(err, io.ErrUnexpectedEOF):
			return 0, false, err
		}
	}
	return 0, false, nil
}

// IsBadBatch reports whether err means that a batch is truncated or corrupt. It returns false for
// I/O errors, and for an intact message of an old format.
func IsBadBatch(err error) bool { return errors.Is(err, ErrTruncated) || errors.Is(err, ErrCorrupt) }
