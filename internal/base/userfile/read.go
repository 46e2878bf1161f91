package userfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
	"time"
)

// ErrNotRegular means that a path names a directory, a pipe or a device instead of a regular file.
var ErrNotRegular = errors.New("not a regular file")

// Read reads a file or a pipe. It fails if there are more than limit bytes.
func Read(path string, limit int) ([]byte, error) {
	return Ask(path, func() ([]byte, error) { return read(path, os.O_RDONLY, limit) })
}

// ReadRegular is like Read, but refuses pipes and devices. Use it for a path that a client may have
// chosen.
func ReadRegular(path string, limit int) ([]byte, error) {
	return readRegular(path, limit, patience{limit: Timeout})
}

// ReadRegularInTime is like ReadRegular, but also gives up while no server runs.
func ReadRegularInTime(path string, limit int) ([]byte, error) {
	return readRegular(path, limit, patience{limit: Timeout, isAlwaysLimited: true})
}

func readRegular(path string, limit int, p patience) ([]byte, error) {
	info, err := ask(path, p, func() (fs.FileInfo, error) { return os.Stat(path) })
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, &fs.PathError{Op: "read", Path: path, Err: ErrNotRegular}
	}
	// A large revocation list must also arrive over a slow link.
	megabytes := min(info.Size(), int64(limit)) >> 20
	p.limit += time.Duration(megabytes) * time.Second
	// O_NONBLOCK keeps the open from blocking if the file was replaced by a pipe since the Stat.
	return ask(path, p, func() ([]byte, error) { return read(path, os.O_RDONLY|syscall.O_NONBLOCK, limit) })
}

func read(path string, flags, limit int) ([]byte, error) {
	f, err := os.OpenFile(path, flags, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, int64(limit)+1))
	if err == nil && len(data) > limit {
		return nil, fmt.Errorf("%s is larger than %d bytes", path, limit)
	}
	return data, err
}

// ReadDir is like [os.ReadDir].
func ReadDir(path string) ([]fs.DirEntry, error) {
	return Ask(path, func() ([]fs.DirEntry, error) { return os.ReadDir(path) })
}

// Stat is like [os.Stat].
func Stat(path string) (fs.FileInfo, error) {
	return Ask(path, func() (fs.FileInfo, error) { return os.Stat(path) })
}

// MayExist reports whether a file exists or does not answer. Silence must not count as absence,
// because the caller would then use another file, or do without the file's restrictions.
func MayExist(path string) bool {
	_, err := Stat(path)
	return err == nil || errors.Is(err, ErrNoAnswer)
}

// IsUnreadable reports whether err comes from the file system, and not from a file's content. Such
// an error can pass although the file stays the same.
func IsUnreadable(err error) bool { return errors.As(err, new(*fs.PathError)) }
