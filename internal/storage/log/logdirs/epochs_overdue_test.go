package logdirs

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
)

func TestRetentionOnAFullDiskLeavesNoFalseHole(t *testing.T) {
	for _, spaceReturns := range []bool{false, true} {
		f := stoppedWithFourSegments(t)
		hook := f.refusing()
		l := f.open().Get("t", 0)
		c := log.DefaultConfig()
		c.RetentionMs = -1
		l.SetConfig(c)
		full := true
		*hook = func(op vfs.Op, name string) error {
			if full && op == vfs.OpCreate && strings.HasPrefix(name, filepath.ToSlash(l.Dir())+"/"+logfile.EpochCheckpointFile) {
				return vfs.ErrNoSpace
			}
			return nil
		}
		f.must(l.FollowStart(2))
		if n, err := l.DeleteOldSegments(context.Background()); n != 1 || err != nil {
			t.Fatalf("deleted %d segments with %v, want 1", n, err)
		}
		full = false
		var want log.Hole
		if spaceReturns { // once there is space, a really missing segment must be detected
			_, err := l.DeleteOldSegments(context.Background())
			f.must(err)
			f.moveSegments("/a/t-0", "/away", 2)
			want = log.Hole{From: 2, To: 4}
		}
		f.disk.Kill()
		f.openWithHole(want)
	}
}
