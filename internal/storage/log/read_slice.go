package log

import (
	"bytes"
	"errors"
	"io"
	"syscall"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// Slice is a range of complete batches in one segment file, or in memory if it comes from SliceOf.
// It keeps the file open until Close, even if retention deletes the segment. The zero Slice is
// empty.
type Slice struct {
	file     *segmentFile
	cuts     int32 // cuts is the file's count of truncations at the time of the read.
	position int64
	n        int
	start    int64
	bound    int64 // bound is an exclusive upper bound of the offsets in the slice.
	// next is the offset after the last batch, or 0 if the read has not seen that batch. In that
	// case nearEnd is the file position of a batch from which NextOffset can search for it.
	next    int64
	nearEnd int64
	full    bool // full is true if the slice is empty because the first batch exceeds maxBytes.
	// old is true if the whole segment lies below the offset up to which the reader may read.
	old bool
}

// Len returns the number of bytes.
func (s Slice) Len() int { return s.n }

// StartOffset returns the base offset of the first batch, which may lie below the offset that was
// asked for.
func (s Slice) StartOffset() int64 { return s.start }

// NextOffset returns the offset after the last batch of a slice that Log.Read has returned, and
// that is not empty. It may read a few headers from the file.
func (s Slice) NextOffset() (int64, error) {
	if s.next > 0 {
		return s.next, nil
	}
	// nearEnd comes from an index entry that the read may not have checked.
	if next, err := s.scanToEnd(s.nearEnd); err == nil && next > s.start && next <= s.bound {
		return next, nil
	}
	return s.scanToEnd(s.position)
}

// scanToEnd reads the headers from a batch's position on, and returns the offset after the last
// one.
func (s Slice) scanToEnd(position int64) (int64, error) {
	headers := record.NewScanner(s.file, logfile.LookupChunk)
	defer headers.Close()
	var next int64
	end := s.position + int64(s.n)
	for position < end {
		b, bytes, err := headers.Header(position, end)
		if err != nil {
			return 0, err
		}
		next = b.NextOffset()
		position += bytes
	}
	return next, nil
}

// InOldSegment reports whether the slice comes from a rolled segment that the reader may read to
// its end. A slice never spans segments, so waiting for more records would not enlarge it.
func (s Slice) InOldSegment() bool { return s.old && s.n > 0 }

// Close releases the file. It must be called once for a slice that is not empty; Bytes and WriteTo
// fail after it.
func (s *Slice) Close() {
	if s.file != nil {
		s.file.release()
		s.file, s.n = nil, 0
	}
}

// whole returns how many bytes of the slice are still valid. That is all of them, unless the file
// was truncated after the slice was created.
func (s Slice) whole() int64 {
	if s.file.cuts.Load() == s.cuts {
		return int64(s.n)
	}
	return min(int64(s.n), max(s.file.kept.Load()-s.position, 0))
}

// ReadAt implements io.ReaderAt for the slice. If the log has been truncated since Read, it returns
// io.EOF at the point of truncation.
func (s Slice) ReadAt(p []byte, off int64) (int, error) {
	if s.file == nil || off >= int64(s.n) {
		return 0, io.EOF
	}
	short := int64(len(p)) > int64(s.n)-off
	if short {
		p = p[:int64(s.n)-off]
	}
	n, err := s.file.ReadAt(p, s.position+off)
	// Check after reading, because a truncation during the read may have replaced the bytes.
	if whole := max(s.whole()-off, 0); int64(n) > whole {
		n, short = int(whole), true
	}
	if err == nil && short {
		err = io.EOF
	}
	return n, err
}

// Bytes copies the range into memory.
func (s Slice) Bytes() ([]byte, error) {
	b := make([]byte, s.n)
	if s.n == 0 {
		return b, nil
	}
	n, err := s.ReadAt(b, 0)
	if n == len(b) {
		err = nil
	} else if err == nil || errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return b[:n], err
}

// WriteTo writes the slice's batches to w. If w is a socket, it uses sendfile where available, so
// that the bytes are not copied through this process. It neither uses nor moves the file position,
// because the file is shared. It returns io.ErrUnexpectedEOF if a truncation of the log has removed
// some of the bytes.
func (s Slice) WriteTo(w io.Writer) (int64, error) {
	if s.n == 0 {
		return 0, nil
	}
	if memory, ok := s.file.File.(*memoryFile); ok {
		n, err := w.Write(memory.batches)
		return int64(n), err
	}
	if conn, ok := w.(syscall.Conn); ok {
		if fd, ok := s.file.Fd(); ok {
			n, handled, err := s.sendfile(conn, int(fd))
			if handled {
				return n, err
			}
		}
	}
	return s.copyTo(w)
}

// copyTo writes the slice to w without sendfile, as for a TLS connection. If w is a bufio.Writer,
// the bytes are read directly into its buffer.
func (s Slice) copyTo(w io.Writer) (int64, error) {
	n, err := io.Copy(w, io.NewSectionReader(s, 0, int64(s.n)))
	if err == nil && n < int64(s.n) {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// SliceOf returns a Slice over complete batches in memory. The bytes must not change until Close,
// which calls release. If batches is empty, release is called at once. release may be nil.
func SliceOf(batches []byte, release func()) Slice {
	memory := &memoryFile{batches: batches, release: release}
	if len(batches) == 0 {
		_ = memory.Close()
		return Slice{}
	}
	file := &segmentFile{File: memory}
	file.refs.Store(1)
	slice := Slice{file: file, n: len(batches)}
	if len(batches) >= record.HeaderSize {
		slice.start = record.Batch(batches).BaseOffset()
	}
	return slice
}

// memoryFile backs a Slice from SliceOf. It implements only the methods of vfs.File that a Slice
// calls.
type memoryFile struct {
	vfs.File
	batches []byte
	release func()
}

func (f *memoryFile) ReadAt(p []byte, off int64) (int, error) {
	return bytes.NewReader(f.batches).ReadAt(p, off)
}

func (f *memoryFile) Close() error {
	if f.release != nil {
		f.release()
	}
	return nil
}

// InMemory reports whether the slice is backed by memory (see SliceOf) instead of a segment file.
// The memory is held until Close.
func (s Slice) InMemory() bool {
	if s.file == nil {
		return false
	}
	_, inMemory := s.file.File.(*memoryFile)
	return inMemory
}
