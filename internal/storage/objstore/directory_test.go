package objstore_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/storetest"
	"gregor/test/kit"
)

func open(t *testing.T, fsys vfs.FS, root string) objstore.Store {
	t.Helper()
	store, err := objstore.OpenDirectory(fsys, root)
	kit.Must(t, err)
	return store
}

func wantKeys(t *testing.T, store objstore.Store, prefix string, want ...string) {
	t.Helper()
	got, err := storetest.Keys(t.Context(), store, prefix)
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got the keys %q and the error %v, want %q", got, err, want)
	}
}

// allCalls calls each of the store's operations once, and returns the errors by method name.
func allCalls(ctx context.Context, store objstore.Store, key string) map[string]error {
	errs := map[string]error{}
	_, errs["Get"] = storetest.Read(ctx, store, key, 0, -1)
	_, _, errs["Load"] = store.Load(ctx, key)
	_, errs["List"] = storetest.Keys(ctx, store, "")
	_, errs["AbortUploads"] = store.AbortUploads(ctx, "", time.Now())
	errs["Put"] = put(ctx, store, key, "new")
	errs["Swap"] = store.Swap(ctx, key, nil, "")
	errs["Delete"] = store.Delete(ctx, key)
	return errs
}

func TestADirectoryIsAStore(t *testing.T) {
	storetest.Run(t, open(t, vfs.OS{}, t.TempDir()), 1<<20)
}

func TestADirectoryListsInTheOrderOfKeysAndNotOfNames(t *testing.T) {
	store := open(t, vfs.OS{}, t.TempDir())
	keys := []string{"a-b/x", "a.c", "a/x", "a0"}
	for _, key := range keys {
		kit.Must(t, put(t.Context(), store, key, ""))
	}
	wantKeys(t, store, "", keys...)
}

func TestARootThatIsNotMountedIsNotTakenForAnEmptyStore(t *testing.T) {
	root := filepath.Join(t.TempDir(), "bucket")
	store := open(t, vfs.OS{}, root)
	wantRefused := func(cause string) {
		t.Helper()
		for method, err := range allCalls(t.Context(), store, "p/k") {
			if !errors.Is(err, objstore.ErrRefused) || !strings.Contains(err.Error(), cause) {
				t.Errorf("%s: got %v, want a refusal with %q", method, err, cause)
			}
		}
		if entries, _ := os.ReadDir(root); len(entries) > 0 {
			t.Fatalf("the store has written %v", entries)
		}
	}
	wantRefused("does not exist")

	kit.Must(t, os.Mkdir(root, 0o755))
	kit.Must(t, put(t.Context(), store, "p/k", "v"))
	kit.Must(t, os.Rename(root, root+".away"))
	kit.Must(t, os.Mkdir(root, 0o755))
	wantRefused("no longer mounted")

	kit.Must(t, os.Remove(root))
	kit.Must(t, os.Rename(root+".away", root))
	wantKeys(t, store, "", "p/k")
}

func TestNoKeyAndNoPrefixLeavesTheRoot(t *testing.T) {
	above := t.TempDir()
	root := filepath.Join(above, "bucket")
	kit.Must(t, os.Mkdir(root, 0o755))
	kit.Must(t, os.WriteFile(filepath.Join(above, "outside"), nil, 0o644))
	store := open(t, vfs.OS{}, root)
	for _, key := range []string{filepath.Join(above, "outside"), "a//b", "a/", `..\outside`, ".gregor-lock", "k.gregor-upload-1"} {
		if err := put(t.Context(), store, key, "v"); !errors.Is(err, objstore.ErrRefused) {
			t.Errorf("the key %q: got %v, want a refusal", key, err)
		}
	}
	wantKeys(t, store, "../")
	wantKeys(t, store, above)
}

func TestDeletionsRemoveEmptyDirectoriesButNoLinks(t *testing.T) {
	kit.SkipOnWindows(t, "symbolic links need privileges")
	root := t.TempDir()
	kit.Must(t, os.Symlink(t.TempDir(), filepath.Join(root, "link")))
	store := open(t, vfs.OS{}, root)
	keys := []string{"link/0/k", "topic/0/k"}
	for _, key := range keys {
		kit.Must(t, put(t.Context(), store, key, "v"))
	}
	kit.Must(t, store.Delete(t.Context(), "topic", "link"))
	wantKeys(t, store, "", keys...)
	kit.Must(t, store.Delete(t.Context(), keys...))
	left, _ := filepath.Glob(filepath.Join(root, "[a-z]*"))
	if len(left) != 1 || filepath.Base(left[0]) != "link" {
		t.Errorf("got the files %q, want only the link", left)
	}
}

func TestWritesSucceedWhileOthersRemoveTheirEmptyDirectory(t *testing.T) {
	mem := vfstest.NewMem(nil)
	kit.Must(t, mem.MkdirAll("/bucket"))
	var once sync.Once
	disk := &vfs.Fault{FS: mem, Hook: func(op vfs.Op, path string) error {
		if op == vfs.OpCreate && strings.Contains(path, "topic") {
			once.Do(func() { _ = mem.RemoveAll("/bucket/topic") })
		}
		return nil
	}}
	store := open(t, disk, "/bucket")
	kit.Must(t, put(t.Context(), store, "topic/0/k", "v"))
	wantKeys(t, store, "", "topic/0/k")
}

func TestWhatADirectoryHasConfirmedOutlastsAPowerFailure(t *testing.T) {
	mem := vfstest.NewMem(nil)
	kit.Must(t, mem.MkdirAll("/mnt/bucket"))
	store := open(t, mem, "/mnt/bucket")
	kit.Must(t, put(t.Context(), store, "a/0/kept", "kept"))
	kit.Must(t, put(t.Context(), store, "a/0/gone", "gone"))
	kit.Must(t, store.Swap(t.Context(), "b/claim", []byte("claim"), ""))
	kit.Must(t, store.Delete(t.Context(), "a/0/gone"))

	store = open(t, mem.Crash(nil), "/mnt/bucket")
	wantKeys(t, store, "", "a/0/kept", "b/claim")
	got, err := storetest.Read(t.Context(), store, "a/0/kept", 0, -1)
	if string(got) != "kept" {
		t.Errorf("got %q and %v, want kept", got, err)
	}
}

func TestAFailingDiskLeavesNoPartOfAnObject(t *testing.T) {
	for _, failing := range []vfs.Op{vfs.OpMkdir, vfs.OpCreate, vfs.OpWrite, vfs.OpSync, vfs.OpRename} {
		mem := vfstest.NewMem(nil)
		kit.Must(t, mem.MkdirAll("/bucket"))
		disk := &vfs.Fault{FS: mem, Hook: func(op vfs.Op, path string) error {
			if op == failing && strings.Contains(path, "topic") {
				return vfs.ErrNoSpace
			}
			return nil
		}}
		store := open(t, disk, "/bucket")
		if err := put(t.Context(), store, "topic/k", "v"); !errors.Is(err, vfs.ErrNoSpace) {
			t.Errorf("when %s fails: got %v, want its error", failing, err)
		}
		if files, _ := mem.ReadDir("/bucket/topic"); len(files) > 0 {
			t.Errorf("when %s fails: %v is left", failing, files)
		}
	}
}

func TestOnlyOldUploadsOfThePrefixAreRemovedFromADirectory(t *testing.T) {
	root := t.TempDir()
	now := time.Now()
	ages := map[string]time.Duration{"p/old.gregor-upload-1": 2, "p/new.gregor-upload-2": 0, "q/old.gregor-upload-3": 2, "p/object": 2}
	for name, hours := range ages {
		path := filepath.Join(root, name)
		kit.Must(t, os.MkdirAll(filepath.Dir(path), 0o755))
		kit.Must(t, os.WriteFile(path, nil, 0o644))
		kit.Must(t, os.Chtimes(path, now, now.Add(-hours*time.Hour)))
	}
	store := open(t, vfs.OS{}, root)
	wantKeys(t, store, "", "p/object")
	aborted, err := store.AbortUploads(t.Context(), "p/", now.Add(-time.Hour))
	left, _ := fs.Glob(os.DirFS(root), "*/*")
	if got := fmt.Sprint(aborted, err, left); got != "1 <nil> [p/new.gregor-upload-2 p/object q/old.gregor-upload-3]" {
		t.Errorf("got %s, want that only the old upload in p has gone", got)
	}
}

// hangingFS imitates a network file system whose server is unreachable. Calls block until the test
// closes hangingFS.back.
type hangingFS struct {
	vfs.FS
	back chan struct{}
}

func (h hangingFS) Stat(name string) (fs.FileInfo, error) {
	<-h.back
	return h.FS.Stat(name)
}

func TestCallsEndWithTheirContextWhileTheFileSystemHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := vfstest.NewMem(nil)
		kit.Must(t, mem.MkdirAll("/bucket"))
		kit.Must(t, put(t.Context(), open(t, mem, "/bucket"), "k", "old"))
		disk := hangingFS{FS: mem, back: make(chan struct{})}
		store := open(t, disk, "/bucket")
		for method, call := range map[string]func(context.Context) error{
			"Put":    func(ctx context.Context) error { return put(ctx, store, "k", "new") },
			"Swap":   func(ctx context.Context) error { return store.Swap(ctx, "other", nil, "") },
			"Delete": func(ctx context.Context) error { return store.Delete(ctx, "k") },
			"Get": func(ctx context.Context) error {
				_, err := store.Get(ctx, "k", 0, -1)
				return err
			},
			"List": func(ctx context.Context) error {
				_, err := storetest.Keys(ctx, store, "")
				return err
			},
		} {
			if err := call(kit.Context(t)); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s: got %v, want the error of its context", method, err)
			}
		}
		close(disk.back)
		time.Sleep(time.Second)
		wantKeys(t, store, "", "k")
		if got, _, err := store.Load(t.Context(), "k"); string(got) != "old" {
			t.Errorf("got %q and %v, want that the calls which were given up have changed nothing", got, err)
		}
	})
}

func put(ctx context.Context, store objstore.Store, key, content string) error {
	return store.Put(ctx, key, strings.NewReader(content), int64(len(content)))
}
