package vfs

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

type osDisk struct {
	*os.File
	reliable bool
}

// OpenDisk returns a Disk for the file system that contains the named directory.
func (OS) OpenDisk(name string) (Disk, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	// Rely on syncfs only for local file systems. Overlayfs and network file systems do not report
	// the write errors of the underlying storage.
	return &osDisk{f, isLocal(int(f.Fd())) && syncfsReportsErrors()}, nil
}

// isLocal reports whether fd is on one of the common local file systems: ext4, XFS, Btrfs or F2FS.
func isLocal(fd int) bool {
	var st unix.Statfs_t
	if err := unix.Fstatfs(fd, &st); err != nil {
		return false
	}
	switch uint32(st.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC:
		return true
	}
	return false
}

func (d *osDisk) Sync() error {
	for {
		err := unix.Syncfs(int(d.Fd()))
		if err == nil {
			return nil
		}
		if err != unix.EINTR {
			return &os.PathError{Op: "syncfs", Path: d.Name(), Err: err}
		}
	}
}

func (d *osDisk) Reliable() bool { return d.reliable }

// syncfsReportsErrors reports whether the kernel is Linux 5.8 or later. On these kernels, syncfs
// fails if a write has failed since its file descriptor was opened.
func syncfsReportsErrors() bool {
	var u unix.Utsname
	if err := unix.Uname(&u); err != nil {
		return false
	}
	return atLeast(unix.ByteSliceToString(u.Release[:]), 5, 8)
}

// atLeast reports whether a kernel release such as "6.1.0-13-amd64" is major.minor or later.
func atLeast(release string, major, minor int) bool {
	var a, b int
	if n, _ := fmt.Sscanf(release, "%d.%d", &a, &b); n != 2 {
		return false
	}
	return a > major || a == major && b >= minor
}
