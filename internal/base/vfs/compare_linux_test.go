package vfs_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"pgregory.net/rapid"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
)

// step is one file system operation. If it needs an open file or a lock, the Back field selects
// one, counting backward from the most recently opened.
type step struct {
	Op       string
	Name, To string
	Back     int
	At       int64
	Bytes    int
}

// side is one of the two file systems under comparison. It lists every file and lock that was
// opened in it, including those that have been closed.
type side struct {
	fsys interface {
		vfs.FS
		OpenDisk(name string) (vfs.Disk, error)
	}
	root  string
	files []vfs.File
	locks []vfs.Lock
	steps int
}

// kind describes err by the well-known errors that it wraps, so that the errors of two file systems
// can be compared.
func kind(err error) string {
	if err == nil {
		return "no error"
	}
	var locked *vfs.LockedError
	if errors.As(err, &locked) {
		return fmt.Sprintf("%s is locked by %d", filepath.Base(locked.Path), locked.PID)
	}
	var kinds []error
	for _, k := range []error{
		io.EOF, fs.ErrNotExist, fs.ErrExist, fs.ErrPermission, fs.ErrInvalid, syscall.ENOTDIR, syscall.EISDIR, syscall.EINVAL,
	} {
		if errors.Is(err, k) {
			kinds = append(kinds, k)
		}
	}
	// The system call that syncs a closed file reports EBADF, and package os reports ErrClosed for
	// the other operations.
	if errors.Is(err, fs.ErrClosed) || errors.Is(err, syscall.EBADF) {
		kinds = append(kinds, fs.ErrClosed)
	}
	return fmt.Sprint("error ", kinds)
}

func describe(info fs.FileInfo) string {
	if info.IsDir() {
		return fmt.Sprint(info.Name(), " ", info.Mode().Type())
	}
	return fmt.Sprint(info.Name(), " ", info.Mode().Type(), " ", info.Size())
}

// do runs one file system operation and returns its observable result as text.
func (s *side) do(st step) string {
	s.steps++
	name := filepath.Join(s.root, st.Name)
	switch st.Op {
	case "Open":
		return s.opened(s.fsys.Open(name))
	case "OpenWrite":
		return s.opened(s.fsys.OpenWrite(name))
	case "Reopen":
		return s.opened(s.fsys.Reopen(name))
	case "Create":
		return s.opened(s.fsys.Create(name))
	case "Remove":
		return kind(s.fsys.Remove(name))
	case "RemoveAll":
		return kind(s.fsys.RemoveAll(name))
	case "Rename":
		return kind(s.fsys.Rename(name, filepath.Join(s.root, st.To)))
	case "MkdirAll":
		return kind(s.fsys.MkdirAll(name))
	case "SyncDir":
		return kind(s.fsys.SyncDir(name))
	case "ReadDir":
		entries, err := s.fsys.ReadDir(name)
		seen := kind(err)
		for _, e := range entries {
			seen += ", " + describe(must(e.Info()))
		}
		return seen
	case "Stat":
		info, err := s.fsys.Stat(name)
		if err != nil {
			return kind(err)
		}
		return describe(info)
	case "FreeBytes":
		_, _, err := s.fsys.FreeBytes(name)
		return kind(err)
	case "OpenDisk":
		d, err := s.fsys.OpenDisk(name)
		if err == nil {
			err = d.Close()
		}
		return kind(err)
	case "Lock":
		l, err := s.fsys.Lock(name)
		if err == nil {
			s.locks = append(s.locks, l)
		}
		return kind(err)
	case "NoteBoot":
		return kind(fromEnd(s.locks, st.Back).NoteBoot(strings.Repeat("b", st.Bytes)))
	case "Unlock":
		return kind(fromEnd(s.locks, st.Back).Close())
	}
	return s.doWithFile(fromEnd(s.files, st.Back), st)
}

func (s *side) doWithFile(f vfs.File, st step) string {
	switch st.Op {
	case "ReadAt":
		p := bytes.Repeat([]byte{'?'}, st.Bytes)
		n, err := f.ReadAt(p, st.At)
		return fmt.Sprintf("%q %s", p[:n], kind(err))
	case "WriteAt":
		p := make([]byte, st.Bytes)
		for i := range p {
			p[i] = 'A' + byte((s.steps+i)%26)
		}
		n, err := f.WriteAt(p, st.At)
		clear(p) // the file must not keep the caller's buffer
		return fmt.Sprint(n, " ", kind(err))
	case "Truncate":
		return kind(f.Truncate(st.At))
	case "Sync":
		return kind(f.Sync())
	case "Size":
		size, err := f.Size()
		return fmt.Sprint(strings.TrimPrefix(f.Name(), s.root), " ", size, " ", kind(err))
	case "Close":
		return kind(f.Close())
	}
	panic("unknown operation " + st.Op)
}

func fromEnd[T any](all []T, back int) T { return all[len(all)-1-back%len(all)] }

func (s *side) opened(f vfs.File, err error) string {
	if err == nil {
		s.files = append(s.files, f)
	}
	return kind(err)
}

// closeAll closes all files and locks. It returns the content read through each open file, which
// also covers files that have been unlinked.
func (s *side) closeAll() (seen string) {
	for _, f := range s.files {
		seen += s.doWithFile(f, step{Op: "ReadAt", Bytes: 6000}) + "\n"
		f.Close()
	}
	for _, l := range s.locks {
		l.Close()
	}
	return seen
}

// isDeliberatelyDifferent reports whether the in-memory file system intentionally differs from
// Linux for an operation. That is the case for Open on a directory, and for SyncDir on a file.
func (s *side) isDeliberatelyDifferent(st step) bool {
	info, err := s.fsys.Stat(filepath.Join(s.root, st.Name))
	return err == nil && (st.Op == "Open" && info.IsDir() || st.Op == "SyncDir" && !info.IsDir())
}

// prelude runs before the random operations, so that most of them have something to work on. It
// creates the directories a and a/a, opens the file a/b, and locks the file b.
var prelude = []step{{Op: "MkdirAll", Name: "a/a"}, {Op: "Create", Name: "a/b"}, {Op: "WriteAt", Bytes: 10}, {Op: "Lock", Name: "b"}}

// compare runs the same file operations in memory and on disk, below dir. It fails the test if the
// results differ.
func compare(t failer, dir string, steps []step) {
	m := vfstest.NewMem(nil)
	disk := &side{fsys: vfs.OS{}, root: must(os.MkdirTemp(dir, ""))}
	mem := &side{fsys: m, root: "/root"}
	defer disk.closeAll()
	check(m.MkdirAll(mem.root))
	for _, st := range prelude {
		wantEqual(t, "the prelude in memory, beside Linux", mem.do(st), disk.do(st))
	}
	for i, st := range steps {
		if !disk.isDeliberatelyDifferent(st) {
			wantEqual(t, fmt.Sprintf("step %d, %+v, in memory, beside Linux", i, st), mem.do(st), disk.do(st))
		}
	}
	wantEqual(t, "the files in memory, beside Linux", tree(m, mem.root), tree(vfs.OS{}, disk.root))
	wantEqual(t, "the open files in memory, beside Linux", mem.closeAll(), disk.closeAll())
	check(m.RemoveAll(mem.root))
	wantEqual(t, "the used bytes without any file", m.Used(), 0)
}

// TestMemAnswersAsLinux checks that random operations have the same results, errors and effects in
// memory and on disk.
func TestMemAnswersAsLinux(t *testing.T) {
	ops := rapid.SampledFrom([]string{
		"WriteAt", "Rename", "ReadAt", "OpenWrite", "Truncate", "Remove", "MkdirAll", "Lock", "Create", "Open", "Reopen", "RemoveAll",
		"ReadDir", "Stat", "Size", "Close", "NoteBoot", "Unlock", "FreeBytes", "OpenDisk", "Sync", "SyncDir",
	})
	names := rapid.SampledFrom([]string{"a/b", "b", "a", "c", "a/a", "a/c", "c/a", "b/a", "c/b", "a/a/a", "a/b/a", "c/a/a"})
	offsets := rapid.SampledFrom([]int64{0, 3, 10, 1, 11, 25, 64, 4090, -1})
	sizes := rapid.SampledFrom([]int{7, 1, 10, 0, 40})
	steps := rapid.Custom(func(t *rapid.T) step {
		return step{
			Op: ops.Draw(t, "op"), Name: names.Draw(t, "name"), To: names.Draw(t, "to"),
			Back: rapid.IntRange(0, 3).Draw(t, "back"), At: offsets.Draw(t, "at"), Bytes: sizes.Draw(t, "bytes"),
		}
	})
	dir := t.TempDir()
	rapid.Check(t, func(t *rapid.T) {
		// rapid generates short slices, so join several to get a long sequence. Unlike a minimum
		// length, this still lets rapid shrink a failure to a few steps.
		var history []step
		for range 8 {
			history = append(history, rapid.SliceOf(steps).Draw(t, "steps")...)
		}
		compare(t, dir, history)
	})
}

// This test compares the in-memory file system with Linux on sequences of operations that the
// randomized test may miss.
func TestMemAnswersAsLinuxInRareCases(t *testing.T) {
	write, read := step{Op: "WriteAt", At: 20, Bytes: 5}, step{Op: "ReadAt", Bytes: 40}
	lock := func(name string) step { return step{Op: "Lock", Name: name} }
	rename := func(from, to string) step { return step{Op: "Rename", Name: from, To: to} }
	for name, steps := range map[string][]step{
		"an open file is removed":    {{Op: "Remove", Name: "a/b"}, write, read, {Op: "Truncate", At: 2}},
		"an open file is replaced":   {rename("b", "a/b"), write, read},
		"an open file is renamed":    {rename("a", "c"), write, {Op: "Size"}},
		"a file shrinks and grows":   {{Op: "Truncate", At: 3}, {Op: "Truncate", At: 15}, read, write, read},
		"nothing is read or written": {{Op: "WriteAt", At: 99}, {Op: "ReadAt", At: 99}},
		"an offset is negative":      {{Op: "WriteAt", At: -1, Bytes: 1}, {Op: "ReadAt", At: -1, Bytes: 1}, {Op: "Truncate", At: -1}},
		"a file is only for reading": {{Op: "Open", Name: "a/b"}, write, {Op: "Truncate"}, {Op: "Sync"}},
		"a file is closed":           {{Op: "Close"}, write, read, {Op: "Truncate"}, {Op: "Sync"}, {Op: "Size"}, {Op: "Close"}},
		"a file is in the path": {
			{Op: "Stat", Name: "b/a"}, {Op: "Create", Name: "b/a"}, {Op: "MkdirAll", Name: "b"}, {Op: "RemoveAll", Name: "b/a"},
		},
		"a directory replaces a file":  {rename("a", "b")},
		"a file replaces a directory":  {rename("b", "a/a"), rename("a/b", "a")},
		"a directory replaces another": {{Op: "MkdirAll", Name: "c"}, rename("c", "a"), rename("a", "c")},
		"a directory moves into it":    {rename("a", "a/c"), rename("a", "a")},
		"a locked file is removed":     {lock("b"), {Op: "Remove", Name: "b"}, lock("b")},
		"a locked file is renamed":     {rename("b", "c"), lock("c"), lock("b")},
		"a lock is closed twice": {
			{Op: "Unlock"}, lock("b"), {Op: "Unlock", Back: 1}, lock("b"), {Op: "NoteBoot", Back: 1, Bytes: 3},
		},
		"a boot id gets shorter":       {{Op: "NoteBoot", Bytes: 30}, {Op: "NoteBoot", Bytes: 3}},
		"a disk has no such directory": {{Op: "FreeBytes", Name: "c"}, {Op: "OpenDisk", Name: "c"}},
	} {
		t.Run(name, func(t *testing.T) { compare(t, t.TempDir(), steps) })
	}
}
