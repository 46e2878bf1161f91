package vfs

import (
	"io"
	"path/filepath"
	"strings"
	"testing"
)

// TestReplaceFile checks that the new content replaces a longer one, and that no temporary file stays.
func TestReplaceFile(t *testing.T) {
	onBoth(t, func(t *testing.T, fsys FS, dir string) {
		name := filepath.Join(dir, "f")
		check(WriteFile(fsys, name+TmpSuffix, []byte("left by a crash"), Unsynced))
		check(ReplaceFile(fsys, name, []byte("the first"), Unsynced))
		wantEqual(t, "the directory", tree(fsys, dir), "f=the first")
		check(ReplaceFile(fsys, name, []byte("next"), Synced))
		wantEqual(t, "the directory", tree(fsys, dir), "f=next")
	})
}

// TestReplaceFileIsAtomic checks that the failure of any step is reported, and that a power failure then leaves the old or the new content.
func TestReplaceFileIsAtomic(t *testing.T) {
	for _, op := range []Op{OpCreate, OpWrite, OpSync, OpRename, OpSyncDir} {
		m, _ := memWith("f", "old")
		err := ReplaceFile(&Fault{FS: m, Hook: failing(op, ErrFault)}, "f", []byte("new"), Synced)
		wantError(t, "with a failed "+string(op), err, ErrFault)
		for _, state := range outcomes(m.Crash) {
			if f, _, _ := strings.Cut(state, " "); f != "f=old" && f != "f=new" {
				t.Errorf("a power failure before the %s left %q, want the old or the new content", op, state)
			}
		}
	}
}

// TestRewriteInSeveralParts checks that a range that is larger than the buffer is written once, and keeps its content.
func TestRewriteInSeveralParts(t *testing.T) {
	text := strings.Repeat("1234567", rewriteBytes/7+10)
	m, _ := memWith("f", text)
	var ops string
	f := must((&Fault{FS: m, Hook: func(op Op, _ string) error {
		ops += string(op) + " "
		return nil
	}}).Reopen("f"))
	check(Rewrite(f, 3, int64(len(text))))
	wantEqual(t, "the operations", ops, "open read write read write sync ")
	wantEqual(t, "whether the content is the same", content(m, "f") == text, true)
}

// TestRewriteReportsErrors checks that Rewrite never succeeds unless the whole range is on disk.
func TestRewriteReportsErrors(t *testing.T) {
	m, f := memWith("f", "old")
	wantError(t, "a range beyond the end", Rewrite(f, 0, 4), io.ErrUnexpectedEOF)
	for _, op := range []Op{OpRead, OpWrite, OpSync} {
		f := must((&Fault{FS: m, Hook: failing(op, ErrFault)}).Reopen("f"))
		wantError(t, "with a failed "+string(op), Rewrite(f, 0, 3), ErrFault)
	}
}

func TestReadFileRefusesAFileAboveTheLimit(t *testing.T) {
	onBoth(t, func(t *testing.T, fsys FS, dir string) {
		name := filepath.Join(dir, "f")
		for _, size := range []int64{0, 10, 1 << 20} {
			text := strings.Repeat("x", int(size))
			check(WriteFile(fsys, name, []byte(text), Unsynced))
			wantEqual(t, "whether the content is the same", string(must(ReadFile(fsys, name, size))) == text, true)
			_, err := ReadFile(fsys, name, size-1)
			wantError(t, "one byte above the limit", err, ErrTooLarge)
		}
	})
}

func TestNewDirectoriesSurviveAPowerFailure(t *testing.T) {
	m := NewMem(nil)
	check(MakeDir(m, "/a/b/"))
	wantEqual(t, "after MakeDir", tree(m.Crash(nil), "/"), "a/ a/b/")
	check(m.MkdirAll("/c/d"))
	wantEqual(t, "whether an unsynced directory survives", Exists(m.Crash(nil), "/c"), false)
	check(SyncAbove(m, "/c/d"))
	wantEqual(t, "whether it survives after SyncAbove", Exists(m.Crash(nil), "/c/d"), true)
}
