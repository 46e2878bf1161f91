package vfs

import (
	"io/fs"
	"os"
)

// Data has records, SCRAM keys and stored passwords, so other users of the machine get no access,
// whatever the umask is. The group may read, because a container's volume is often shared through
// it. Files need the mode too, because they may be in a directory that somebody else has created.
const (
	fileMode = 0o640
	dirMode  = 0o750
)

// OS is the operating system's file system.
type OS struct{}

type osFile struct {
	*os.File
	fd uintptr
}

func newOSFile(f *os.File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	return &osFile{File: f, fd: f.Fd()}, nil
}

func (f *osFile) Sync() error { return datasync(f.File) }

func (f *osFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// Fd returns the descriptor that was saved when the file was opened, which avoids the locks of
// os.File. The caller must keep the file open while it uses the descriptor.
func (f *osFile) Fd() (uintptr, bool) { return f.fd, true }

// Open implements FS.
func (OS) Open(name string) (File, error) { return newOSFile(openFile(name, os.O_RDONLY, 0)) }

// OpenWrite implements FS.
func (OS) OpenWrite(name string) (File, error) {
	return newOSFile(openFile(name, os.O_RDWR|os.O_CREATE, fileMode))
}

// Reopen implements FS.
func (OS) Reopen(name string) (File, error) { return newOSFile(openFile(name, os.O_RDWR, 0)) }

// Create implements FS.
func (OS) Create(name string) (File, error) {
	return newOSFile(openFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC, fileMode))
}

// RemoveAll implements FS.
func (OS) RemoveAll(name string) error { return os.RemoveAll(systemPath(name)) }

// MkdirAll implements FS.
func (OS) MkdirAll(name string) error {
	name = systemPath(name)
	// Usually the parent exists, so try one mkdir before os.MkdirAll examines the whole path.
	if os.Mkdir(name, dirMode) == nil {
		return nil
	}
	return os.MkdirAll(name, dirMode)
}

// Stat implements FS.
func (OS) Stat(name string) (fs.FileInfo, error) { return os.Stat(systemPath(name)) }
