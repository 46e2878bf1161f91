package vfs

import "io"

// rewriteBytes is how much Rewrite reads and writes at a time.
const rewriteBytes = 1 << 20

// Rewrite syncs a range of a file that an earlier process wrote and may not have synced. It writes
// the same bytes again and then syncs the file. A sync alone is not enough: after a failed sync,
// Linux may have marked the pages as clean though they are not on disk. Reads still return them,
// but the next sync has nothing to write and succeeds.
func Rewrite(f File, from, to int64) error {
	buf := make([]byte, max(0, min(rewriteBytes, to-from)))
	for at := from; at < to; {
		p := buf[:min(int64(len(buf)), to-at)]
		if n, err := f.ReadAt(p, at); n < len(p) {
			if err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return err
		}
		if _, err := f.WriteAt(p, at); err != nil {
			return err
		}
		at += int64(len(p))
	}
	return f.Sync()
}
