package log

import (
	"bytes"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
)

// SliceOf returns a slice of whole batches that are in memory. The bytes must not change until Close, which calls release. For no
// bytes release is called at once. It may be nil.
func SliceOf(batches []byte, release func()) Slice {
	memory := &memoryFile{batches: batches, release: release}
	if len(batches) == 0 {
		memory.Close()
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

// memoryFile stands for the file of a slice that has none. It has only the methods that a slice calls.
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

// InMemory reports whether the slice comes from SliceOf, so that it holds memory until it is closed.
func (s Slice) InMemory() bool {
	if s.file == nil {
		return false
	}
	_, inMemory := s.file.File.(*memoryFile)
	return inMemory
}
