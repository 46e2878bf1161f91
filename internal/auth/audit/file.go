package audit

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/logging"
)

// file is a file as a [Destination]. Only a regular file is rotated.
type file struct {
	settings Settings
	log      *slog.Logger
	faults   *health.Board
	// handle is nil after a failed attempt to open the file again. It is atomic because Close may interrupt a Write to a pipe.
	handle   atomic.Pointer[os.File]
	stream   bool      // the standard output or error, which is neither opened nor closed
	torn     bool      // the last line has no end
	rotateAt time.Time // no rotation is tried before, because one has failed
}

// standardStream returns the stream that a path stands for, or nil. These paths cannot be opened if the stream is a socket, as under
// systemd, or a pipe of another user, as in some containers.
func standardStream(path string) *os.File {
	switch path {
	case "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1":
		return os.Stdout
	case "/dev/stderr", "/dev/fd/2", "/proc/self/fd/2":
		return os.Stderr
	}
	return nil
}

func openFile(s Settings, log *slog.Logger) (*file, error) {
	f := &file{settings: s, log: log}
	if stream := standardStream(s.File); stream != nil {
		f.stream = true
		f.handle.Store(stream)
		return f, nil
	}
	return f, f.open()
}

// open closes the file, and opens what has its path now.
func (f *file) open() error {
	_ = f.Close() // each write has reported its own error
	// Without O_NONBLOCK a named pipe that nobody reads would hold up the start for ever.
	handle, err := os.OpenFile(f.settings.File, os.O_WRONLY|os.O_APPEND|os.O_CREATE|syscall.O_NONBLOCK, 0o600)
	if err != nil {
		return err
	}
	f.handle.Store(handle)
	info, err := handle.Stat()
	f.torn = err == nil && info.Mode().IsRegular() && info.Size() > 0 && !endsWithLineEnd(f.settings.File, info.Size())
	return nil
}

// endsWithLineEnd is false for a file that cannot be read: an empty line does less harm than two events in one line.
func endsWithLineEnd(path string, size int64) bool {
	handle, err := os.Open(path)
	if err != nil {
		return false
	}
	defer handle.Close()
	var last [1]byte
	_, err = handle.ReadAt(last[:], size-1)
	return err == nil && last[0] == '\n'
}

// current returns the file that has the path now. Another program, such as logrotate, may have renamed, removed or emptied it.
func (f *file) current() (*os.File, fs.FileInfo, error) {
	if handle := f.handle.Load(); handle != nil {
		opened, err := handle.Stat()
		named, nameErr := os.Stat(f.settings.File)
		if err == nil && nameErr == nil && os.SameFile(opened, named) {
			return handle, opened, nil
		}
	}
	if err := f.open(); err != nil {
		return nil, nil, err
	}
	handle := f.handle.Load()
	info, err := handle.Stat()
	return handle, info, err
}

// Write implements [Destination].
func (f *file) Write(_ context.Context, lines [][]byte, durable bool) (int, error) {
	if f.stream {
		n, _, err := f.appendTo(f.handle.Load(), lines)
		return n, err
	}
	handle, info, err := f.current()
	if err == nil && info.Mode().IsRegular() && f.fitting(info.Size(), lines) == 0 {
		f.rotate()
		handle, info, err = f.current()
	}
	if err != nil {
		return 0, err
	}
	if !info.Mode().IsRegular() {
		n, _, err := f.appendTo(handle, lines)
		return n, err
	}
	n, whole, err := f.appendTo(handle, lines[:max(f.fitting(info.Size(), lines), 1)])
	if f.torn && whole >= 0 && handle.Truncate(info.Size()+int64(whole)) == nil { // the disk is full
		f.torn = false
	}
	if durable && err == nil {
		err = handle.Sync()
	}
	return n, err
}

// fitting returns how many of the lines a file of this size has room for. An empty file takes at least one.
func (f *file) fitting(size int64, lines [][]byte) int {
	if f.settings.MaxFileBytes == 0 || time.Now().Before(f.rotateAt) {
		return len(lines)
	}
	for i, line := range lines {
		if size > 0 && size+int64(len(line))+1 > f.settings.MaxFileBytes {
			return i
		}
		size += int64(len(line)) + 1
	}
	return len(lines)
}

// appendTo writes lines with one call, and returns how many are complete. whole is the number of written bytes up to the last line end,
// or -1 if nothing was written. A line that was torn before gets its end first, so that it spoils no other.
func (f *file) appendTo(w io.Writer, lines [][]byte) (n, whole int, err error) {
	var text []byte
	if f.torn {
		text = append(text, '\n')
	}
	first := len(text)
	for _, line := range lines {
		text = append(append(text, line...), '\n')
	}
	written, err := w.Write(text)
	if written == 0 {
		return 0, -1, err
	}
	whole = bytes.LastIndexByte(text[:written], '\n') + 1
	f.torn = whole < written
	return bytes.Count(text[first:written], []byte{'\n'}), whole, err
}

// rotate renames the file to NAME.1, and each old file to the next number. If that fails the file goes on growing, which loses nothing.
func (f *file) rotate() {
	if handle := f.handle.Load(); handle != nil {
		_ = handle.Sync() // as far as the disk allows; the rotation must go on
	}
	_ = f.Close() // Windows cannot rename an open file
	err := logging.Rotate(f.settings.File, f.settings.OldFiles)
	f.faults.Track(health.AuditLogFailing, "rotation", err)
	if err != nil {
		f.log.Warn("cannot rotate the audit log, so its file grows beyond audit.log.file.max.bytes", "error", err.Error())
		f.rotateAt = time.Now().Add(warnEvery)
	}
}

// Close implements [Destination].
func (f *file) Close() error {
	if f.stream {
		return nil
	}
	if handle := f.handle.Swap(nil); handle != nil {
		return handle.Close()
	}
	return nil
}
