package vfs_test

import (
	"io"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
)

// ReplaceFile must leave nothing of a longer previous content, and no temporary file.
func TestReplaceFileLeavesOnlyTheNewContent(t *testing.T) {
	onBoth(t, func(t *testing.T, fsys vfs.FS, dir string) {
		name := filepath.Join(dir, "f")
		check(vfs.WriteFile(fsys, name+vfs.TmpSuffix, []byte("left by a crash"), vfs.Unsynced))
		check(vfs.ReplaceFile(fsys, name, []byte("the first"), vfs.Unsynced))
		wantEqual(t, "the directory", tree(fsys, dir), "f=the first")
		check(vfs.ReplaceFile(fsys, name, []byte("next"), vfs.Synced))
		wantEqual(t, "the directory", tree(fsys, dir), "f=next")
	})
}

// TestReplaceFileIsAtomic checks that the failure of any step is reported, and that a power failure
// then leaves the old or the new content.
func TestReplaceFileIsAtomic(t *testing.T) {
	for _, op := range []vfs.Op{vfs.OpCreate, vfs.OpWrite, vfs.OpSync, vfs.OpRename, vfs.OpSyncDir} {
		m, _ := memWith("f", "old")
		err := vfs.ReplaceFile(&vfs.Fault{FS: m, Hook: failing(op, vfs.ErrFault)}, "f", []byte("new"), vfs.Synced)
		wantError(t, "with a failed "+string(op), err, vfs.ErrFault)
		for _, state := range outcomes(m.Crash) {
			if f, _, _ := strings.Cut(state, " "); f != "f=old" && f != "f=new" {
				t.Errorf("a power failure before the %s left %q, want the old or the new content", op, state)
			}
		}
	}
}

// Rewrite must handle a range larger than its buffer in several writes and one sync, and leave the
// content unchanged.
func TestRewriteInSeveralParts(t *testing.T) {
	text := strings.Repeat("1234567", vfs.RewriteBytes/7+10)
	m, _ := memWith("f", text)
	var ops string
	f := must((&vfs.Fault{FS: m, Hook: func(op vfs.Op, _ string) error {
		ops += string(op) + " "
		return nil
	}}).Reopen("f"))
	check(vfs.Rewrite(f, 3, int64(len(text))))
	wantEqual(t, "the operations", ops, "open read write read write sync ")
	wantEqual(t, "whether the content is the same", content(m, "f") == text, true)
}

// TestRewriteReportsErrors checks that Rewrite never succeeds unless the whole range is on disk.
func TestRewriteReportsErrors(t *testing.T) {
	m, f := memWith("f", "old")
	wantError(t, "a range beyond the end", vfs.Rewrite(f, 0, 4), io.ErrUnexpectedEOF)
	for _, op := range []vfs.Op{vfs.OpRead, vfs.OpWrite, vfs.OpSync} {
		f := must((&vfs.Fault{FS: m, Hook: failing(op, vfs.ErrFault)}).Reopen("f"))
		wantError(t, "with a failed "+string(op), vfs.Rewrite(f, 0, 3), vfs.ErrFault)
	}
}

func TestReadFileRefusesAFileAboveTheLimit(t *testing.T) {
	onBoth(t, func(t *testing.T, fsys vfs.FS, dir string) {
		name := filepath.Join(dir, "f")
		for _, size := range []int64{0, 10, 1 << 20} {
			text := strings.Repeat("x", int(size))
			check(vfs.WriteFile(fsys, name, []byte(text), vfs.Unsynced))
			wantEqual(t, "whether the content is the same", string(must(vfs.ReadFile(fsys, name, size))) == text, true)
			_, err := vfs.ReadFile(fsys, name, size-1)
			wantError(t, "one byte above the limit", err, vfs.ErrTooLarge)
		}
	})
}

func TestNewDirectoriesSurviveAPowerFailure(t *testing.T) {
	m := vfstest.NewMem(nil)
	check(vfs.MakeDir(m, "/a/b/"))
	wantEqual(t, "after MakeDir", tree(m.Crash(nil), "/"), "a/ a/b/")
	check(m.MkdirAll("/c/d"))
	wantEqual(t, "whether an unsynced directory survives", vfs.Exists(m.Crash(nil), "/c"), false)
	check(vfs.SyncAbove(m, "/c/d"))
	wantEqual(t, "whether it survives after SyncAbove", vfs.Exists(m.Crash(nil), "/c/d"), true)
}

// In a container, a writable volume may be mounted below directories that cannot be synced.
func TestSyncAboveAcceptsForeignAndReadOnlyAncestors(t *testing.T) {
	for _, cause := range []error{syscall.EACCES, syscall.EROFS, syscall.EINVAL, syscall.ENOTSUP} {
		m := vfstest.NewMem(nil)
		check(m.MkdirAll("/volume/data"))
		fsys := &vfs.Fault{FS: m, Hook: func(vfs.Op, string) error { return cause }}
		if err := vfs.SyncAbove(fsys, "/volume/data"); err != nil {
			t.Errorf("got %v, want no error", err)
		}
	}
}
