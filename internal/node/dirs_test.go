package node

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log"
	"gregor/test/kit"
)

// A node locks its only log directory, and then gets an I/O error while it loads the logs. Start
// must return that error, and not hang.
func TestStartEndsWhenTheLastDirectoryFailsWhileLoading(t *testing.T) {
	dir := t.TempDir()
	failing := func(disk vfs.FS) vfs.FS {
		return &vfs.Fault{FS: disk, Hook: func(_ vfs.Op, name string) error {
			if strings.Contains(name, "recovery-point-offset-checkpoint") {
				return syscall.EIO
			}
			return nil
		}}
	}
	settings := values(t, map[string]string{"listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": dir})
	ended := make(chan error, 1)
	go func() {
		_, err := Start(t.Context(), Options{Config: settings, Hooks: Hooks{Disk: failing}})
		ended <- err
	}()
	err := kit.Receive(t, "the end of the start", ended)
	if !errors.Is(err, log.ErrDirOffline) || !errors.Is(err, syscall.EIO) || !strings.Contains(err.Error(), dir) {
		t.Fatalf("the start ended with %v, want an I/O error of %s", err, dir)
	}
	run(t, dir) // the failed start has released the lock
}
