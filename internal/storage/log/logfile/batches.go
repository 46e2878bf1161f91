package logfile

import (
	"bytes"
	"errors"
	"io"
	"math"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
)

const (
	ScanChunk   = 64 << 10 // ScanChunk is the read size for scanning a whole file.
	LookupChunk = 4 << 10  // LookupChunk is the read size for a short scan from an index entry.
)

// EachHeader calls do with the headers of the batches between two positions, for as long as do
// returns true. It returns the position at which it has stopped. It checks no checksum.
func EachHeader(f io.ReaderAt, chunk int, position, end int64, do func(record.Batch) bool) (int64, error) {
	w := record.NewScanner(f, chunk)
	defer w.Close()
	for position < end {
		b, bytes, err := w.Header(position, end)
		if err != nil || !do(b) {
			return position, err
		}
		position += bytes
	}
	return position, nil
}

// EachHeaderOf is like EachHeader, but reads the whole file at path, and stops when do returns an
// error. whole is false if it stopped early, for example at an invalid header.
func EachHeaderOf(fsys vfs.FS, path string, do func(record.Batch) error) (whole bool, err error) {
	f, err := fsys.Open(path)
	if err != nil {
		return false, err
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil {
		return false, err
	}
	reached, readErr := EachHeader(f, ScanChunk, 0, size, func(b record.Batch) bool {
		err = do(b)
		return err == nil
	})
	if readErr != nil && !record.IsBadBatch(readErr) {
		return false, readErr
	}
	return reached == size, err
}

// IsZeroed reports whether a range contains only zeros.
func IsZeroed(f io.ReaderAt, from, to int64) bool {
	buf := make([]byte, min(to-from, ScanChunk))
	for from < to {
		n, err := f.ReadAt(buf[:min(int64(len(buf)), to-from)], from)
		if n == 0 || err != nil && !errors.Is(err, io.EOF) || bytes.Count(buf[:n], []byte{0}) != n {
			return false
		}
		from += int64(n)
	}
	return true
}

// HasIntactBatch reports whether the segment with the given base offset has an intact batch at any
// position.
func HasIntactBatch(fsys vfs.FS, dir string, base int64) (bool, error) {
	f, err := fsys.Open(SegmentPath(dir, base, LogSuffix))
	if err != nil {
		return false, err
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil {
		return false, err
	}
	_, _, found, err := FindBatch(f, 0, size, base, base)
	return found, err
}

// FindBatch searches the file positions [from, size) byte by byte for an intact batch. The batch's
// base offset must be at least minOffset, and must be valid in a segment with the given base
// offset.
func FindBatch(f io.ReaderAt, from, size, minOffset, base int64) (at, offset int64, found bool, err error) {
	s := record.NewScanner(f, ScanChunk)
	defer s.Close()
	at, found, err = s.Find(from, size, func(b record.Batch) bool {
		offset = b.BaseOffset()
		return offset >= minOffset && offset-base <= math.MaxInt32
	})
	return at, offset, found, err
}
