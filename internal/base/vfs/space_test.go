package vfs_test

import (
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
)

// A write to a nearly full disk must store the bytes that fit, and return ErrNoSpace. Overwriting
// existing bytes must still succeed.
func TestAFullDiskStoresOnlyWhatFits(t *testing.T) {
	for _, c := range []struct {
		name      string
		limit, at int64
		wantN     int
		wantErr   error
		want      string
	}{
		{"it just fits", 8, 4, 4, nil, "abcd1234"},
		{"one byte is missing", 7, 4, 3, vfs.ErrNoSpace, "abcd123"},
		{"nothing fits", 4, 4, 0, vfs.ErrNoSpace, "abcd"},
		{"nothing fits behind a hole", 5, 9, 0, vfs.ErrNoSpace, "abcd"},
		{"an overwrite", 4, 0, 4, nil, "1234"},
		{"an overwrite that goes on behind the end, above the limit", 1, 2, 2, vfs.ErrNoSpace, "ab12"},
		{"no limit", 0, 4, 4, nil, "abcd1234"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m, f := memWith("f", "abcd")
			m.SetLimit(c.limit)
			n, err := f.WriteAt([]byte("1234"), c.at)
			wantError(t, "the write", err, c.wantErr)
			wantEqual(t, "the written bytes", n, c.wantN)
			wantEqual(t, "the file", content(m, "f"), c.want)
			wantEqual(t, "the used bytes", m.Used(), int64(len(c.want)))
		})
	}
}

// Truncating a file must free its space at once. Removing a file must free its space only when the
// file is closed.
func TestSpaceIsFreed(t *testing.T) {
	m, f := memWith("f", "0123456789")
	m.SetLimit(100)
	wantFree := func(when string, want int64) {
		t.Helper()
		free, total, err := m.FreeBytes("/")
		if free != want || total != 100 || err != nil {
			t.Fatalf("%s: got %d of %d bytes free and the error %v, want %d of 100", when, free, total, err, want)
		}
	}
	wantFree("with one file", 90)
	check(f.Truncate(4))
	wantFree("after a truncation", 96)
	check(f.Truncate(1000))
	wantFree("after an extension, which writes nothing", 96)
	check(m.Remove("f"))
	wantFree("while the removed file is open", 96)
	check(f.Close())
	wantFree("after it was closed", 100)

	check(vfs.ReplaceFile(m, "g", []byte("12345"), vfs.Unsynced))
	check(vfs.ReplaceFile(m, "g", []byte("12"), vfs.Unsynced))
	wantFree("after a file was replaced", 98)
	f = must(m.Reopen("g"))
	check(m.Remove("g"))
	m.Kill()
	wantFree("after the end of a process that had a removed file open", 100)
	check(f.Truncate(0))
	check(f.Close())
	wantFree("after the killed process used that file", 100)
}

// The in-memory file system must take modification times from its injected clock, because retention
// by time relies on them.
func TestMemStampsFiles(t *testing.T) {
	now := int64(1)
	m := vfstest.NewMem(func() time.Time { return time.Unix(now, 0) })
	stamp := func(name string) int64 { return must(m.Stat(name)).ModTime().Unix() }
	f := must(m.Create("f"))
	wantEqual(t, "the time of a new file", stamp("f"), 1)
	now = 2
	must(f.WriteAt([]byte("ab"), 0))
	wantEqual(t, "the time after a write", stamp("f"), 2)
	now = 3
	check(f.Truncate(1))
	now = 4
	check(f.Sync())
	check(m.Rename("f", "g"))
	wantEqual(t, "the time after a truncation, a sync and a rename", stamp("g"), 3)
}
