package operators

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"gregor/test/kit"
)

// contentOf returns a checksum for each file and directory below dirs. It leaves out lock files,
// which name the last process that has tried to start.
func contentOf(t *testing.T, dirs ...string) map[string]string {
	t.Helper()
	content := map[string]string{}
	for _, dir := range dirs {
		err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case !entry.Type().IsRegular():
				content[path] = entry.Type().String()
			case entry.Name() != ".lock":
				data, err := os.ReadFile(path)
				content[path] = fmt.Sprintf("%d bytes, %x", len(data), sha256.Sum256(data))
				return err
			}
			return nil
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
	}
	return content
}

// expectContent checks that the files in dirs are unchanged. The before argument is an earlier
// result of contentOf.
func expectContent(t *testing.T, before map[string]string, dirs ...string) {
	t.Helper()
	after := contentOf(t, dirs...)
	for path, want := range before {
		if after[path] != want {
			t.Errorf("%s has changed from %q to %q", path, want, after[path])
		}
	}
	for path := range after {
		if _, known := before[path]; !known {
			t.Errorf("%s is new", path)
		}
	}
}

// backUp copies a directory, and returns the path of the copy. No process may be writing to it.
func backUp(t *testing.T, dir string) string {
	t.Helper()
	backup := filepath.Join(t.TempDir(), "backup")
	kit.Must(t, os.CopyFS(backup, os.DirFS(dir)))
	return backup
}

// putInPlace moves dir away, and renames replacement to dir. It returns the old directory's new
// path.
func putInPlace(t *testing.T, dir, replacement string) (old string) {
	t.Helper()
	old = filepath.Join(t.TempDir(), "old")
	kit.Must(t, os.Rename(dir, old))
	kit.Must(t, os.Rename(replacement, dir))
	return old
}

// unmount simulates an unmounted disk by replacing dir with an empty directory. The returned
// function restores the original directory. Like a real mount, it hides any files written in the
// meantime.
func unmount(t *testing.T, dir string) (mount func()) {
	t.Helper()
	disk := putInPlace(t, dir, t.TempDir())
	return func() { putInPlace(t, dir, disk) }
}

// partitionsIn returns the partitions of a topic that are stored in the given log directory. It
// finds only partitions 0 to 9.
func partitionsIn(t *testing.T, dir, topic string) (partitions []int32) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, topic+"-[0-9]"))
	kit.Must(t, err)
	for _, path := range paths {
		partitions = append(partitions, int32(path[len(path)-1]-'0'))
	}
	if len(partitions) == 0 {
		t.Fatalf("%s has no partition of topic %s", dir, topic)
	}
	return partitions
}
