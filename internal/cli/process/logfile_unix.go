//go:build !windows

package process

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/logging"

	"golang.org/x/sys/unix"
)

// retryRotation is how long to wait before retrying a failed rotation.
const retryRotation = time.Minute

func openLog(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
}

// linkNewest makes PROGRAM.out a link to this server's log file. A regular file of that name is the
// log of an older release, and is renamed. Anything else that gregor did not create, such as an
// operator's link, is left alone.
func linkNewest(dir string, name LogName) error {
	link := filepath.Join(dir, name.Program+".out")
	info, err := os.Lstat(link)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	case info.Mode().IsRegular():
		if err := os.Rename(link, link+".until-"+time.Now().Format("20060102-150405.000")); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	default:
		if target, _ := os.Readlink(link); !strings.HasPrefix(target, name.Program+"-") {
			return errors.New("it is not a link that this program has made")
		}
	}
	// The link is replaced in one step, so it is never missing.
	next := link + "." + strconv.Itoa(os.Getpid()) + ".tmp"
	if err := os.Symlink(name.file(), next); err != nil {
		return err
	}
	return os.Rename(next, link)
}

// Apply returns the writer for the server's log, which is not safe for concurrent use. If the
// server runs in the background, the writer also rotates the log file. Otherwise Apply returns the
// given writer unchanged.
//
// The callback receives the error when a rotation fails, and nil once rotation works again.
func (r Rotation) Apply(out io.Writer, failed func(error)) io.Writer {
	path := os.Getenv(logFileEnv)
	if path == "" {
		return out
	}
	return &logFile{Rotation: r, path: path, out: out, streams: []*os.File{os.Stdout, os.Stderr}, failed: failed}
}

// logFile rotates the file behind standard output and standard error. It redirects the descriptors
// themselves, so the stack traces of a crash go to the current file too, and no old file stays
// open.
type logFile struct {
	Rotation
	path    string
	out     io.Writer // writes to streams[0]
	streams []*os.File
	failed  func(error)
	retryAt time.Time
}

func (f *logFile) Write(line []byte) (int, error) {
	if time.Now().After(f.retryAt) {
		err := f.makeRoom(int64(len(line)))
		if err != nil {
			f.retryAt = time.Now().Add(retryRotation)
			f.failed(err)
		} else if !f.retryAt.IsZero() {
			f.retryAt = time.Time{}
			f.failed(nil)
		}
	}
	return f.out.Write(line)
}

// makeRoom begins a new file if this one is full, or if another program has renamed or removed it.
func (f *logFile) makeRoom(bytes int64) error {
	current, err := f.streams[0].Stat()
	if err != nil || !current.Mode().IsRegular() {
		return err
	}
	if named, err := os.Stat(f.path); err != nil || !os.SameFile(current, named) {
		return f.reopen()
	}
	if f.MaxBytes == 0 || current.Size() == 0 || current.Size()+bytes <= f.MaxBytes {
		return nil
	}
	if err := logging.Rotate(f.path, f.OldFiles); err != nil {
		return err
	}
	return f.reopen()
}

func (f *logFile) reopen() error {
	if err := os.MkdirAll(filepath.Dir(f.path), 0o755); err != nil {
		return err
	}
	next, err := openLog(f.path)
	if err != nil {
		return err
	}
	defer next.Close()
	for _, stream := range f.streams {
		if err := unix.Dup2(int(next.Fd()), int(stream.Fd())); err != nil {
			return err
		}
	}
	return nil
}
