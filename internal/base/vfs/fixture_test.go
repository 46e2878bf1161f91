package vfs_test

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
)

// failer is implemented by both *testing.T and *rapid.T.
type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

// must returns the result of a setup step, or panics if the step has failed. The stack trace shows
// which step it was.
func must[T any](value T, err error) T {
	check(err)
	return value
}

// check panics if a setup step has failed.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func wantError(t failer, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("%s: got the error %v, want %v", what, got, want)
	}
}

func wantEqual[T comparable](t failer, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s:\n got %#v\nwant %#v", what, got, want)
	}
}

func content(fsys vfs.FS, name string) string {
	f := must(fsys.Open(name))
	defer f.Close()
	return string(must(io.ReadAll(io.NewSectionReader(f, 0, must(f.Size())))))
}

// tree lists a directory recursively, with the content of each file, as in "d/ d/f=content".
func tree(fsys vfs.FS, root string) string {
	var all []string
	var walk func(dir string)
	walk = func(dir string) {
		for _, e := range must(fsys.ReadDir(filepath.Join(root, dir))) {
			name := dir + e.Name()
			if e.IsDir() {
				all = append(all, name+"/")
				walk(name + "/")
			} else {
				all = append(all, fmt.Sprintf("%s=%s", name, content(fsys, filepath.Join(root, name))))
			}
		}
	}
	walk("")
	return strings.Join(all, " ")
}

// onBoth runs a test twice in an empty directory: on the real file system, and in memory.
func onBoth(t *testing.T, test func(t *testing.T, fsys vfs.FS, dir string)) {
	t.Run("OS", func(t *testing.T) { test(t, vfs.OS{}, t.TempDir()) })
	t.Run("Mem", func(t *testing.T) { test(t, vfstest.NewMem(nil), "/") })
}

// memWith returns a file system with one durable file, which is open for writing.
func memWith(name, text string) (*vfstest.Mem, vfs.File) {
	m := vfstest.NewMem(nil)
	check(vfs.ReplaceFile(m, name, []byte(text), vfs.Synced))
	return m, must(m.Reopen(name))
}
