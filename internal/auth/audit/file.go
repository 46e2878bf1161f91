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

// file is a [Destination] that appends to a file. Only regular files are rotated.
type file struct {
	settings Settings
	log      *slog.Logger
	faults   *health.Board
	// handle is nil if reopening the file has failed. It is atomic because Close may run while a
	// Write to a pipe is blocked.
	handle   atomic.Pointer[os.File]
	stream   bool      // handle is stdout or stderr, and is never opened or closed
	torn     bool      // the file ends with an incomplete line
	rotateAt time.Time // earliest time to retry after a failed rotation
}

// standardStream returns os.Stdout or os.Stderr if path names that stream, and otherwise nil.
// Opening such a path would fail if the stream is a socket, as under systemd, or another user's
// pipe, as in some containers.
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

// open closes the current handle, and opens the configured path again.
func (f *file) open() error {
	_ = f.Close() // write errors have already been reported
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

// endsWithLineEnd reports whether the file ends with a newline. It returns false if the file cannot
// be read, because an extra empty line does less harm than two events on one line.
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

// current returns a handle for the configured path. It reopens the path if another program, such as
// logrotate, has renamed or removed the file.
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
	// If a full disk has cut a line short, remove the partial line. The line is written again
	// later.
	if f.torn && whole >= 0 && handle.Truncate(info.Size()+int64(whole)) == nil {
		f.torn = false
	}
	if durable && err == nil {
		err = handle.Sync()
	}
	return n, err
}

// fitting returns how many of the lines fit into a file of the given size before it must be
// rotated. At least one line fits into an empty file.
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

// appendTo writes the lines with one Write call. If the file ends with an incomplete line, it first
// adds a newline, so that the next event stays readable.
//
// The first result is the number of complete lines written. The second is the number of bytes
// written up to the last newline, or -1 if nothing was written.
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

// rotate renames the file to NAME.1, and each old file to the next number. If that fails the file
// goes on growing, which loses nothing.
func (f *file) rotate() {
	if handle := f.handle.Load(); handle != nil {
		_ = handle.Sync() // best effort: rotate even if the sync fails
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
