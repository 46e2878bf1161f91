package log

import (
	"io"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
)

// eachHeader calls do with the headers of the batches between two positions, for as long as do returns true. It returns the position
// at which it has stopped. It checks no checksum.
func eachHeader(f io.ReaderAt, chunk int, position, end int64, do func(record.Batch) bool) (int64, error) {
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

// eachHeaderOf is eachHeader for a whole file. whole is false if it has stopped at a header that is damaged.
func eachHeaderOf(fsys vfs.FS, path string, do func(record.Batch) error) (whole bool, err error) {
	f, err := fsys.Open(path)
	if err != nil {
		return false, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return false, err
	}
	reached, readErr := eachHeader(f, scanChunk, 0, size, func(b record.Batch) bool {
		err = do(b)
		return err == nil
	})
	if readErr != nil && !record.IsBadBatch(readErr) {
		return false, readErr
	}
	return reached == size, err
}
