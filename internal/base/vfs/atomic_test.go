package vfs_test

import (
	"io"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
)

func TestAPowerFailureAtAnyStepLeavesTheOldOrTheNewContent(t *testing.T) {
	m, _ := memWith("f", "old")
	fsys := &vfs.Fault{FS: m, Hook: func(op vfs.Op, _ string) error {
		for _, state := range outcomes(m.Crash) {
			if f, _, _ := strings.Cut(state, " "); f != "f=old" && f != "f=one,two" {
				t.Errorf("a power failure before the %s left %q, want the old or the new content", op, state)
			}
		}
		return nil
	}}
	f := must(vfs.CreateAtomic(fsys, "f", vfs.AtomicOptions{}))
	must(io.WriteString(f, "one,"))
	must(io.WriteString(f, "two"))
	check(f.Commit())
	wantEqual(t, "a power failure after Commit", tree(m.Crash(nil), "/"), "f=one,two")
}

func TestAFailedReplacementLeavesNoTemporaryFile(t *testing.T) {
	for op, want := range map[vfs.Op]string{
		vfs.OpCreate: "f=old", vfs.OpWrite: "f=old", vfs.OpSync: "f=old", vfs.OpRename: "f=old", vfs.OpSyncDir: "f=new",
	} {
		m, _ := memWith("f", "old")
		err := vfs.ReplaceFile(&vfs.Fault{FS: m, Hook: failing(op, vfs.ErrFault)}, "f", []byte("new"), vfs.Synced)
		wantError(t, "with a failed "+string(op), err, vfs.ErrFault)
		wantEqual(t, "after a failed "+string(op), tree(m, "/"), want)
	}
}

func TestAbortRemovesOnlyItsOwnTemporaryFile(t *testing.T) {
	onBoth(t, func(t *testing.T, fsys vfs.FS, dir string) {
		create := func(text string) *vfs.AtomicFile {
			f := must(vfs.CreateAtomic(fsys, filepath.Join(dir, "f"), vfs.AtomicOptions{Suffix: ".part", Private: true}))
			must(io.WriteString(f, text))
			return f
		}
		first := create("1")
		check(first.Commit())
		second := create("2")
		first.Abort()
		wantEqual(t, "after the Abort of a committed file", tree(fsys, dir), "f=1 f.part=2")
		second.Abort()
		wantEqual(t, "after the Abort of an open file", tree(fsys, dir), "f=1")
	})
}
