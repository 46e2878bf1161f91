package vfs_test

import (
	"fmt"
	"io/fs"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
)

// failing returns a hook that fails one kind of operation.
func failing(kind vfs.Op, err error) func(vfs.Op, string) error {
	return func(op vfs.Op, _ string) error {
		if op == kind {
			return err
		}
		return nil
	}
}

func errorOf[T any](_ T, err error) error { return err }

// TestFaultAsksBeforeEachOperation checks three things for each file operation:
//   - The hook is called once, with the kind of operation and the file name.
//   - If the hook returns an error, the operation is not performed.
//   - Otherwise, the operation works as it does without Fault.
func TestFaultAsksBeforeEachOperation(t *testing.T) {
	for _, c := range []struct {
		op      vfs.Op
		name    string
		changes bool
		do      func(vfs.FS, vfs.File, vfs.Lock) error
	}{
		{vfs.OpOpen, "f", false, func(s vfs.FS, _ vfs.File, _ vfs.Lock) error { return errorOf(s.Open("f")) }},
		{vfs.OpOpen, "f", false, func(s vfs.FS, _ vfs.File, _ vfs.Lock) error { return errorOf(s.Reopen("f")) }},
		{vfs.OpOpen, "f", false, func(s vfs.FS, _ vfs.File, _ vfs.Lock) error { return errorOf(s.OpenWrite("f")) }},
		{vfs.OpCreate, "g", true, func(s vfs.FS, _ vfs.File, _ vfs.Lock) error { return errorOf(s.OpenWrite("g")) }},
		{vfs.OpCreate, "f", true, func(s vfs.FS, _ vfs.File, _ vfs.Lock) error { return errorOf(s.Create("f")) }},
		{vfs.OpRemove, "f", true, func(s vfs.FS, _ vfs.File, _ vfs.Lock) error { return s.Remove("f") }},
		{vfs.OpRemove, "f", true, func(s vfs.FS, _ vfs.File, _ vfs.Lock) error { return s.RemoveAll("f") }},
		{vfs.OpRename, "f", true, func(s vfs.FS, _ vfs.File, _ vfs.Lock) error { return s.Rename("f", "g") }},
		{vfs.OpMkdir, "d", true, func(s vfs.FS, _ vfs.File, _ vfs.Lock) error { return s.MkdirAll("d") }},
		{vfs.OpSyncDir, "/", true, func(s vfs.FS, _ vfs.File, _ vfs.Lock) error { return s.SyncDir("/") }},
		{vfs.OpRead, "f", false, func(_ vfs.FS, f vfs.File, _ vfs.Lock) error { return errorOf(f.ReadAt(make([]byte, 1), 0)) }},
		{vfs.OpWrite, "f", true, func(_ vfs.FS, f vfs.File, _ vfs.Lock) error { return errorOf(f.WriteAt([]byte("x"), 0)) }},
		{vfs.OpTruncate, "f", true, func(_ vfs.FS, f vfs.File, _ vfs.Lock) error { return f.Truncate(1) }},
		{vfs.OpSync, "f", true, func(_ vfs.FS, f vfs.File, _ vfs.Lock) error { return f.Sync() }},
		{vfs.OpWrite, "lock", true, func(_ vfs.FS, _ vfs.File, l vfs.Lock) error { return l.NoteBoot("boot") }},
	} {
		t.Run(string(c.op), func(t *testing.T) {
			state := func(m *vfstest.Mem) string { return tree(m, "/") + ", synced: " + tree(m.Crash(nil), "/") }
			m, f := memWith("f", "old")
			must(f.WriteAt([]byte("new"), 0))
			plain, plainFile := memWith("f", "old")
			must(plainFile.WriteAt([]byte("new"), 0))
			check(c.do(plain, plainFile, must(plain.Lock("lock"))))

			var asked string
			var answer error
			fault := &vfs.Fault{FS: m, Hook: func(op vfs.Op, name string) error {
				asked += fmt.Sprintln(op, name)
				return answer
			}}
			f = must(fault.Reopen("f"))
			lock, before := must(fault.Lock("lock")), state(m)
			asked, answer = "", vfs.ErrFault
			wantError(t, "the refused operation", c.do(fault, f, lock), vfs.ErrFault)
			wantEqual(t, "the questions to the hook", asked, fmt.Sprintln(c.op, c.name))
			wantEqual(t, "the state after the refused operation", state(m), before)

			answer = nil
			wantError(t, "the allowed operation", c.do(fault, f, lock), nil)
			wantEqual(t, "the state after the allowed operation", state(m), state(plain))
			wantEqual(t, "whether the state has changed", state(m) != before, c.changes)
			wantEqual(t, "Changes", c.op.Changes(), c.changes)
		})
	}
}

// Fault must pass on the errors of the file system that it wraps.
func TestFaultPassesErrorsOn(t *testing.T) {
	fault := &vfs.Fault{FS: vfstest.NewMem(nil), Hook: failing("", nil)}
	wantError(t, "opening a missing file", errorOf(fault.Open("f")), fs.ErrNotExist)
	must(fault.Lock("lock"))
	wantLocked(t, errorOf(fault.Lock("lock")), "lock")
}

// A short write must store its first bytes, and return their count along with the error.
func TestAShortWriteStoresItsFirstBytes(t *testing.T) {
	for n, want := range map[int]string{0: "ab", 2: "a12", 9: "a123"} {
		m, _ := memWith("f", "ab")
		f := must((&vfs.Fault{FS: m, Hook: failing(vfs.OpWrite, &vfs.ShortWrite{N: n, Err: vfs.ErrNoSpace})}).Reopen("f"))
		got, err := f.WriteAt([]byte("123"), 1)
		wantError(t, "the write", err, vfs.ErrNoSpace)
		wantEqual(t, "the text of the error", err.Error(), "write f: no space left on device")
		wantEqual(t, "the written bytes", got, min(n, 3))
		wantEqual(t, "the file", content(m, "f"), want)
	}
}

// TestSyncAfterAFailedSync checks what a second sync saves after the first one has failed. After an
// ordinary error, it saves all data. A LostSync error drops the dirty data, so the second sync
// saves only the bytes that were written again.
func TestSyncAfterAFailedSync(t *testing.T) {
	for _, c := range []struct {
		name    string
		failure error
		repair  func(vfs.File) error
		want    string
	}{
		{"a plain error", vfs.ErrFault, vfs.File.Sync, "f=o1234"},
		{"a lost sync", &vfs.LostSync{Err: vfs.ErrFault}, vfs.File.Sync, "f=old\x00\x00"},
		{"a part is written again", &vfs.LostSync{Err: vfs.ErrFault}, func(f vfs.File) error { return vfs.Rewrite(f, 2, 4) }, "f=ol23\x00"},
		{"all is written again", &vfs.LostSync{Err: vfs.ErrFault}, func(f vfs.File) error { return vfs.Rewrite(f, 0, 5) }, "f=o1234"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m, f := memWith("f", "old")
			must(f.WriteAt([]byte("1234"), 1))
			err := must((&vfs.Fault{FS: m, Hook: failing(vfs.OpSync, c.failure)}).Reopen("f")).Sync()
			wantError(t, "the first sync", err, vfs.ErrFault)
			wantEqual(t, "the text of the error", err.Error(), "sync f: input/output error (injected)")
			check(c.repair(f))
			wantEqual(t, "the file while the machine runs", content(m, "f"), "o1234")
			wantEqual(t, "the state after a power failure", tree(m.Crash(nil), "/"), c.want)
		})
	}
}
