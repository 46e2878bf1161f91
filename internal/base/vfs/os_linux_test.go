package vfs_test

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"golang.org/x/sys/unix"

	"gregor/internal/base/vfs"
)

// TestDescriptorServesSendfile checks that sendfile works on the descriptor of a deleted file, and
// that child processes do not inherit the descriptor.
func TestDescriptorServesSendfile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "f")
	check(vfs.WriteFile(vfs.OS{}, name, []byte("0123456789"), vfs.Unsynced))
	f := must(vfs.OS{}.Open(name))
	defer f.Close()
	check(os.Remove(name))
	fd, ok := f.Fd()
	wantEqual(t, "whether the file has a descriptor", ok, true)
	wantEqual(t, "the flags of the descriptor", must(unix.FcntlInt(fd, unix.F_GETFD, 0)), unix.FD_CLOEXEC)

	pair := must(unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0))
	in := os.NewFile(uintptr(pair[0]), "socket")
	defer in.Close()
	must(unix.Sendfile(pair[1], int(fd), new(int64(2)), 5))
	check(unix.Close(pair[1]))
	wantEqual(t, "the bytes that were sent", string(must(io.ReadAll(in))), "23456")
}

// TestLockConflictsWithJava checks that our lock and a POSIX lock, which Apache Kafka takes,
// exclude each other.
func TestLockConflictsWithJava(t *testing.T) {
	name := filepath.Join(t.TempDir(), "lock")
	java := must(os.Create(name))
	defer java.Close()
	posix := func(kind int16) error { return unix.FcntlFlock(java.Fd(), unix.F_SETLK, &unix.Flock_t{Type: kind}) }

	lock := must(vfs.OS{}.Lock(name))
	wantError(t, "a POSIX lock beside ours", posix(unix.F_WRLCK), unix.EAGAIN)
	check(lock.Close())
	check(posix(unix.F_WRLCK))
	wantLocked(t, errorOf(vfs.OS{}.Lock(name)), name)
}

// TestSyncReachesTheKernel checks that Sync and SyncDir really make their system calls and report
// errors. It uses a named pipe, on which those calls fail with EINVAL.
func TestSyncReachesTheKernel(t *testing.T) {
	name := filepath.Join(t.TempDir(), "pipe")
	check(unix.Mkfifo(name, 0o600))
	f := must(vfs.OS{}.Reopen(name))
	defer f.Close()
	wantError(t, "Sync", f.Sync(), unix.EINVAL)
	wantError(t, "SyncDir", vfs.OS{}.SyncDir(name), unix.EINVAL)
}

// Syncing a whole file system must really make the system call, and report its error. The test uses
// /proc, because syncing a real disk would wait for the writes of all other tests.
func TestDiskSyncReachesTheKernel(t *testing.T) {
	d := must(vfs.OS{}.OpenDisk("/proc"))
	wantEqual(t, "whether a file system that is not known to report errors is reliable", d.Reliable(), false)
	wantError(t, "the sync", d.Sync(), nil)
	check(d.Close())
	wantError(t, "the sync of a closed disk", d.Sync(), unix.EBADF)
}

// Kernel versions are compared numerically, not as strings. A version that cannot be parsed counts
// as too old.
func TestKernelReleasesAreComparedByNumber(t *testing.T) {
	for release, want := range map[string]bool{
		"5.8.0": true, "5.10.0-generic": true, "6.1.0-13-amd64": true, "10.0": true,
		"5.7.19": false, "4.18.0-553.el8": false, "6": false, "": false,
	} {
		wantEqual(t, "whether "+release+" is at least 5.8", vfs.AtLeast(release, 5, 8), want)
	}
}

// TestTheBootIDIsAUUID checks that the boot id is the kernel's UUID without a trailing newline.
// With the newline, it would differ from the id that is read back from a lock file.
func TestTheBootIDIsAUUID(t *testing.T) {
	if id := (vfs.OS{}).BootID(); !regexp.MustCompile(`^[0-9a-f-]{36}$`).MatchString(id) {
		t.Errorf("got the boot id %q, want a UUID", id)
	}
}

// A program that embeds a broker may start a child at any time. Until its exec, the child has a
// copy of each descriptor.
func TestCloseReleasesALockWhoseDescriptorWasCopied(t *testing.T) {
	name := filepath.Join(t.TempDir(), "lock")
	lock := must(vfs.OS{}.Lock(name))
	ofChild := must(unix.Dup(int(lock.(interface{ Fd() uintptr }).Fd())))
	defer unix.Close(ofChild)
	check(lock.Close())
	again, err := vfs.OS{}.Lock(name)
	if err != nil {
		t.Fatalf("the closed lock is still held: %v", err)
	}
	check(again.Close())
}
