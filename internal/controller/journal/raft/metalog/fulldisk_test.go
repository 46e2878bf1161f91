package metalog

import (
	"errors"
	"log/slog"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
)

func TestFileIsDurableWhicheverOperationFindsTheDiskFull(t *testing.T) {
	for failing, failure := range map[vfs.Op]error{
		vfs.OpCreate: vfs.ErrNoSpace, vfs.OpRename: vfs.ErrNoSpace, vfs.OpSyncDir: vfs.ErrNoSpace,
		vfs.OpWrite: &vfs.ShortWrite{N: 2, Err: vfs.ErrNoSpace}, vfs.OpSync: &vfs.LostSync{Err: vfs.ErrNoSpace},
	} {
		synctest.Test(t, func(t *testing.T) {
			mem, freeAt := vfstest.NewMem(time.Now), time.Now().Add(time.Minute)
			disk := NewRetryingDisk(&vfs.Fault{FS: mem, Hook: func(op vfs.Op, _ string) error {
				if op == failing && time.Now().Before(freeAt) {
					return failure
				}
				return nil
			}}, slog.New(slog.DiscardHandler))
			disk.Start()
			if err := vfs.ReplaceFile(disk, "/state", []byte("voted"), vfs.Synced); err != nil {
				t.Fatalf("%s: %v", failing, err)
			}
			if got, err := vfs.ReadFile(mem.Crash(nil), "/state", math.MaxInt64); string(got) != "voted" {
				t.Errorf("%s: got %q and %v after a power failure, want the content", failing, got, err)
			}
			freeAt = time.Now().Add(time.Hour)
			time.AfterFunc(time.Minute, disk.Stop)
			if err := vfs.ReplaceFile(disk, "/state", []byte("again"), vfs.Synced); !errors.Is(err, vfs.ErrNoSpace) {
				t.Errorf("%s: got %v after Stop, want the error of the full disk", failing, err)
			}
		})
	}
}
