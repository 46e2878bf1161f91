package vfs

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
)

// Owner is the content of a lock file. It describes the process that took the lock last.
type Owner struct {
	PID    int    // PID is 0 if the process is unknown.
	BootID string // BootID is the last value passed to Lock.NoteBoot, if any.
}

// maxOwnerBytes is an upper limit for the size of a lock file.
const maxOwnerBytes = 128

func (o Owner) encode() []byte { return fmt.Appendf(nil, "%d\n%s\n", o.PID, o.BootID) }

func decodeOwner(b []byte) Owner {
	var o Owner
	pid, boot, _ := strings.Cut(string(b), "\n")
	if n, err := strconv.Atoi(strings.TrimSpace(pid)); err == nil && n > 0 {
		o.PID = n
	}
	o.BootID = strings.TrimSpace(boot)
	return o
}

// ReadOwner reads a lock file. It returns the zero Owner if the file is missing or names no owner.
func ReadOwner(fsys FS, name string) Owner {
	f, err := fsys.Open(name)
	if err != nil {
		return Owner{}
	}
	defer func() { _ = f.Close() }()
	return ownerOf(f)
}

func ownerOf(f io.ReaderAt) Owner {
	var buf [maxOwnerBytes]byte
	n, _ := f.ReadAt(buf[:], 0)
	return decodeOwner(buf[:n])
}

// fileLock is a lock file of the operating system.
type fileLock struct{ *os.File }

// NoteBoot implements Lock.
func (l fileLock) NoteBoot(id string) error { return writeOwner(l.File, id) }

// Close implements Lock. Closing the file would not be enough: a child process that is being
// started has a copy of the descriptor until its exec, and the lock would last as long.
func (l fileLock) Close() error {
	unlock(l.File)
	return l.File.Close()
}

// newFileLock writes the id of this process into a file that the caller has locked. The boot id
// that the file already contains stays unchanged.
func newFileLock(f *os.File) (Lock, error) {
	if err := writeOwner(f, ownerOf(f).BootID); err != nil {
		_ = fileLock{f}.Close()
		return nil, err
	}
	return fileLock{f}, nil
}

// OwnerText returns the text that an FS implementation writes into a lock file to name this process
// as the holder. The text is padded to size, the file's current size, so that it overwrites all of
// the old content.
func OwnerText(boot string, size int64) []byte {
	b := Owner{os.Getpid(), boot}.encode()
	for int64(len(b)) < min(size, maxOwnerBytes) {
		b = append(b, ' ')
	}
	return b
}

// writeOwner replaces the content of a lock file with a single write, so that a killed process
// leaves either the old or the new content.
func writeOwner(f *os.File, boot string) error {
	size := int64(0)
	if info, err := f.Stat(); err == nil {
		size = info.Size()
	}
	_, err := f.WriteAt(OwnerText(boot, size), 0)
	return err
}

// RestoreOwner puts the id of an earlier process back into a lock file that the caller holds and is
// about to release.
func RestoreOwner(fsys FS, name string, pid int) error {
	f, err := fsys.Reopen(name)
	if err != nil {
		return err
	}
	text := Owner{pid, ownerOf(f).BootID}.encode()
	_, err = f.WriteAt(text, 0)
	if err == nil {
		err = f.Truncate(int64(len(text)))
	}
	return errors.Join(err, f.Close())
}
