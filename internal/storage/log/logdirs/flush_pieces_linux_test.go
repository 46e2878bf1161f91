package logdirs

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
)

// removeLargeSegments must delete nothing if its path is a symbolic link to a partition directory.
func TestRemoveLargeSegmentsFollowsNoLink(t *testing.T) {
	dir := t.TempDir()
	link := filepath.Join(t.TempDir(), "t-0")
	path := logfile.SegmentPath(dir, 0, logfile.LogSuffix)
	if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, 2*vfs.RemovalBytes), os.Symlink(dir, link)); err != nil {
		t.Fatal(err)
	}
	removeLargeSegments(vfs.OS{}, link)
	if !vfs.Exists(vfs.OS{}, path) {
		t.Fatal("the segment was removed through the link")
	}
	removeLargeSegments(vfs.OS{}, dir)
	if vfs.Exists(vfs.OS{}, path) {
		t.Error("the segment is still in its directory")
	}
}
