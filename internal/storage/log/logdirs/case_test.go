package logdirs

import (
	"io/fs"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logtest"
)

// caseless is a case-insensitive but case-preserving file system, as on macOS and Windows.
type caseless struct{ vfs.FS }

func (c caseless) stored(path string) string {
	if filepath.Dir(path) == path {
		return path
	}
	dir, name := c.stored(filepath.Dir(path)), filepath.Base(path)
	entries, _ := c.FS.ReadDir(dir) // a missing directory has none
	for _, entry := range entries {
		if strings.EqualFold(entry.Name(), name) {
			name = entry.Name()
		}
	}
	return filepath.Join(dir, name)
}

func (c caseless) Open(name string) (vfs.File, error) { return c.FS.Open(c.stored(name)) }

func (c caseless) OpenWrite(name string) (vfs.File, error) { return c.FS.OpenWrite(c.stored(name)) }

func (c caseless) Reopen(name string) (vfs.File, error) { return c.FS.Reopen(c.stored(name)) }

func (c caseless) Create(name string) (vfs.File, error) { return c.FS.Create(c.stored(name)) }

func (c caseless) Remove(name string) error { return c.FS.Remove(c.stored(name)) }

func (c caseless) RemoveAll(name string) error { return c.FS.RemoveAll(c.stored(name)) }

func (c caseless) Rename(from, to string) error { return c.FS.Rename(c.stored(from), c.stored(to)) }

func (c caseless) MkdirAll(name string) error { return c.FS.MkdirAll(c.stored(name)) }

func (c caseless) ReadDir(name string) ([]fs.DirEntry, error) { return c.FS.ReadDir(c.stored(name)) }

func (c caseless) Stat(name string) (fs.FileInfo, error) { return c.FS.Stat(c.stored(name)) }

func (c caseless) SyncDir(name string) error { return c.FS.SyncDir(c.stored(name)) }

// The topics "orders" and "Orders" collide on a case-insensitive file system. Creating, restoring
// or moving a log of "orders" must never modify the directory of "Orders".
func TestCaseCollisionLeavesTheOtherTopicAlone(t *testing.T) {
	lower, lowerID := ident.TopicPartition{Topic: "orders", Partition: 0}, [16]byte{2}
	for _, way := range []string{"create", "create without an id", "restore", "begin a move", "finish a move"} {
		t.Run(way, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newDirsFixture(t)
				f.o.FS = caseless{f.disk}
				d := f.open()
				succeed := func(l *log.Log, err error) *log.Log {
					t.Helper()
					if err != nil {
						t.Fatal(err)
					}
					return l
				}
				shared, other := d.Dirs()[0].ID, d.Dirs()[1].ID
				var collide func() (*log.Log, error)
				switch way {
				case "create":
					collide = func() (*log.Log, error) { return d.Create("orders", lowerID, 0, shared, nil) }
				case "create without an id":
					collide = func() (*log.Log, error) { return d.Create("orders", [16]byte{}, 0, shared, nil) }
				case "restore":
					put(t, succeed(d.Create("orders", lowerID, 0, shared, nil)), "old")
					succeed(nil, d.MarkStrays(lower))
					collide = func() (*log.Log, error) { return nil, d.Restore(lower, lowerID) }
				case "begin a move":
					succeed(d.Create("orders", lowerID, 0, other, nil))
					collide = func() (*log.Log, error) { return d.CreateFuture("orders", 0, shared) }
				case "finish a move":
					succeed(d.Create("orders", lowerID, 0, other, nil))
					succeed(d.CreateFuture("orders", 0, shared))
					collide = func() (*log.Log, error) { return d.Promote("orders", 0) }
				}
				put(t, succeed(d.Create("Orders", [16]byte{1}, 0, shared, nil)), "a", "b")
				_, err := collide()
				logtest.ExpectError(t, err, errCaseCollision)
				succeed(nil, d.MarkStrays(lower))
				succeed(nil, d.Delete(lower))
				<-time.After(5 * time.Minute) // deleted files are removed after a delay
				f.close(d)

				d = f.open()
				defer f.close(d)
				if l := d.Get("Orders", 0); l == nil || l.EndOffset() != 2 || !d.IgnoresCase() {
					t.Fatalf("Orders has lost its records, or IgnoresCase is false (%v)", d.IgnoresCase())
				}
				succeed(nil, d.Delete(ident.TopicPartition{Topic: "Orders", Partition: 0}))
				succeed(d.Create("orders", lowerID, 0, shared, nil))
			})
		})
	}
}

// A log of the topic "Orders" is being created. Creating one for "orders" meanwhile must fail if,
// and only if, the file system ignores case.
func TestCaseCollisionOfNewLogsIsRefused(t *testing.T) {
	for _, ignoresCase := range []bool{false, true} {
		f := newDirsFixture(t)
		f.o.Paths = f.o.Paths[:1]
		if ignoresCase {
			f.o.FS = caseless{f.disk}
		}
		d := f.open()
		if _, err := d.reserve(ident.TopicPartition{Topic: "Orders", Partition: 0}, [16]byte{}); err != nil {
			t.Fatal(err)
		}
		_, err := d.Create("orders", [16]byte{2}, 0, [16]byte{}, nil)
		if (err != nil) != ignoresCase || d.IgnoresCase() != ignoresCase {
			t.Errorf("on a file system that ignores case (%v): error %v, IgnoresCase %v", ignoresCase, err, d.IgnoresCase())
		}
		f.close(d)
	}
}

// withoutDeviceNames is a file system that refuses directory names that begin with "aux.". It
// imitates Windows, which reserves that name for a device.
type withoutDeviceNames struct{ vfs.FS }

func (w withoutDeviceNames) MkdirAll(name string) error {
	if !strings.HasPrefix(filepath.Base(name), "aux.") {
		return w.FS.MkdirAll(name)
	}
	errno := syscall.EINVAL
	if runtime.GOOS == "windows" {
		errno = 123 // ERROR_INVALID_NAME
	}
	return &fs.PathError{Op: "mkdir", Path: name, Err: errno}
}

func TestRefusedNameIsNoFailedDisk(t *testing.T) {
	f := newDirsFixture(t)
	f.o.FS = withoutDeviceNames{f.disk}
	d := f.open()
	defer f.close(d)
	_, err := d.Create("aux.events", [16]byte{1}, 0, [16]byte{}, nil)
	if err == nil || !strings.Contains(err.Error(), "cannot hold this name") || len(d.Offline()) > 0 {
		t.Errorf("got %v and %d failed directories, want an error about the name and none", err, len(d.Offline()))
	}
}
