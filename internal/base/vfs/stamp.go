package vfs

import (
	"io/fs"
	"os"

	"gregor/internal/base/userfile"
)

// Stamp records the state of a file, so that a reader can tell later whether to read the file
// again. The zero Stamp stands for a file that is missing or inaccessible.
type Stamp struct{ fs.FileInfo }

// StampOf returns the Stamp of a file of the operating system. Call it before reading the file, so
// that a change during the read is noticed the next time.
func StampOf(path string) (Stamp, error) {
	return userfile.Ask(path, func() (Stamp, error) {
		info, err := os.Stat(path)
		if err != nil {
			return Stamp{}, err
		}
		// Windows looks up a file's identity only at the first comparison, when the path may
		// already lead to another file. So compare now.
		_ = os.SameFile(info, info)
		return Stamp{info}, nil
	})
}

// Equal reports whether the path still leads to the same file, and that file is unchanged. Size and
// modification time are not enough for that, because some deployment tools give all files the same
// time. On Linux, Identity also reveals a new owner, and a write that has preserved the time.
func (s Stamp) Equal(other Stamp) bool {
	if s.FileInfo == nil || other.FileInfo == nil {
		return s.FileInfo == nil && other.FileInfo == nil
	}
	return os.SameFile(s.FileInfo, other.FileInfo) && Identity(s) == Identity(other) &&
		s.Size() == other.Size() && s.ModTime().Equal(other.ModTime()) && s.Mode() == other.Mode()
}
