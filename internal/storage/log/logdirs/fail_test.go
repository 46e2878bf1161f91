package logdirs

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
)

// refusing installs a hook in the fixture's file system, and returns a pointer to the hook. At
// first the hook allows every operation.
func (f *dirsFixture) refusing() *func(op vfs.Op, name string) error {
	fault := &vfs.Fault{FS: f.disk, Hook: func(vfs.Op, string) error { return nil }}
	f.o.FS = fault
	return &fault.Hook
}

func (f *dirsFixture) wantAllOnline(d *Dirs) {
	f.t.Helper()
	if len(d.Offline()) > 0 {
		f.t.Fatalf("a directory is offline: %+v", d.Dirs())
	}
}

// This test uses the real file system, because that limits the length of file names.
func TestLogWithTheLongestTopicNameCanMove(t *testing.T) {
	f := newSteppedFixture(t)
	a, b := t.TempDir(), t.TempDir()
	f.o.FS, f.o.Paths = vfs.OS{}, []string{a, b}
	long := strings.Repeat("x", 249)
	name, id := ident.TopicPartition{Topic: long, Partition: 0}, [16]byte{249}
	d := f.open()
	defer func() { f.close(d) }()
	restart := func() {
		f.close(d)
		d = f.open()
	}
	move := func(to string) {
		future, err := d.CreateFuture(long, 0, dirID(d, to))
		f.must(err)
		f.must(copyAll(d.Get(long, 0), future))
		restart()
	}
	put(t, f.create(d, long, 0), "a")
	move(b)
	_, err := d.Promote(long, 0)
	f.must(err)

	// Move the log back, and simulate a crash between the two renames that complete the move.
	move(a)
	from, future := d.Get(long, 0).Dir(), filepath.Base(d.Future(long, 0).Dir())
	f.close(d)
	f.must(f.o.FS.Rename(from, filepath.Join(b, strings.TrimSuffix(future, logfile.FutureDirSuffix)+logfile.DeleteDirSuffix)))
	d = f.open()
	wantValues(t, d.Get(long, 0), "0:a")

	f.must(d.MarkStray(long, 0))
	restart()
	if list, err := logfile.ListSetAside(f.o.FS, a); err != nil || len(list) != 1 || list[0].Topic != long {
		t.Errorf("set aside: %+v, %v; want the whole name", list, err)
	}
	f.must(d.Restore(name, id))
	wantValues(t, d.Get(long, 0), "0:a")
	d.Get(long, 0).SetHighWatermark(1)
	f.must(d.Get(long, 0).TruncateAndKeep(0, "a test"))
	f.must(d.Delete(name))

	_, err = d.Create(long, id, 100_000, [16]byte{}, nil) // one character too many
	if err == nil {
		t.Error("a directory with 256 characters was created")
	}
	f.wantAllOnline(d)
}

func TestPartitionWithoutPermissionsHarmsOnlyItself(t *testing.T) {
	f := newSteppedFixture(t)
	hook := f.refusing()
	d := f.open()
	f.committed(d, "/a", 0, "a")
	f.close(d)
	denied := "/a/t-0/"
	*hook = func(_ vfs.Op, name string) error {
		if strings.HasPrefix(name, denied) {
			return syscall.EACCES
		}
		return nil
	}
	d = f.open()
	f.wantAllOnline(d)
	logtest.ExpectError(t, d.Broken("t", 0), syscall.EACCES)
	denied = "nothing"
	l, err := d.Reopen("t", 0)
	f.must(err)
	wantValues(t, l, "0:a")

	denied = "/a/"
	_, err = d.Create("u", [16]byte{2}, 0, dirID(d, "/a"), nil)
	logtest.ExpectError(t, err, log.ErrDirOffline)
}

func TestRemovedFilesFailOnlyTheirLog(t *testing.T) {
	for name, c := range map[string]struct {
		path    string
		missing bool
	}{
		"the directory":    {"/a/t-0", true},
		"the last segment": {logfile.SegmentPath("/a/t-0", 1, logfile.LogSuffix), false},
	} {
		t.Run(name, func(t *testing.T) {
			f := newSteppedFixture(t)
			d := f.open()
			l := f.committed(d, "/a", 0, "a")
			f.must(roll(l))
			put(t, l, "b")
			l.SetHighWatermark(2)
			f.must(f.disk.RemoveAll(c.path))
			// Close the active segment's file. Sweep returns it only if it was unused since the
			// previous sweep, so sweep twice.
			l.Maintenance().Sweep()
			f.must(l.Maintenance().Sweep().Close(true))
			if _, err := appendLeader(l, logtest.Batch("c"), 0, log.Coordinator); err == nil {
				t.Fatal("an append to a file that is gone has succeeded")
			}
			f.wantAllOnline(d)
			if _, err := d.Reopen("t", 0); err == nil || d.Missing(topicT, idOfT) != c.missing {
				t.Errorf("reopened with %v and missing %v, want an error and %v", err, !c.missing, c.missing)
			}
		})
	}
}

func TestLogThatCouldNotBeCreatedIsNotInTheWay(t *testing.T) {
	for _, renames := range []bool{true, false} {
		f := newSteppedFixture(t)
		hook := f.refusing()
		d := f.open()
		*hook = func(op vfs.Op, name string) error {
			if op == vfs.OpRemove || op == vfs.OpRename && !renames || op == vfs.OpCreate && strings.HasSuffix(name, logfile.LogSuffix) {
				return syscall.EMFILE
			}
			return nil
		}
		_, err := d.Create("t", [16]byte{7}, 0, dirID(d, "/a"), nil)
		logtest.ExpectError(t, err, log.ErrTooManyFiles)
		if vfs.Exists(f.disk, "/a/t-0") == renames {
			t.Errorf("with renames %v the directory stays: %v", renames, renames)
		}
		f.must(d.Delete(topicT))
		*hook = func(vfs.Op, string) error { return nil }
		wantValues(t, f.committed(d, "/a", 0, "a"), "0:a")
		if aside := f.setAside("/a"); len(aside) > 0 {
			t.Errorf("set aside: %+v, want nothing", aside)
		}
	}
}

func TestTooFewDescriptorsAtTheStartTakeNoDirectoryOffline(t *testing.T) {
	for n, complete := 0, false; !complete; n++ {
		f := newSteppedFixture(t)
		hook := f.refusing()
		d := f.open()
		f.committed(d, "/b", 0, "a")
		f.close(d)
		left := n
		*hook = func(op vfs.Op, _ string) error {
			if op != vfs.OpOpen && op != vfs.OpCreate && op != vfs.OpSyncDir {
				return nil
			}
			left--
			if left == -1 {
				return syscall.EMFILE
			}
			return nil
		}
		d, err := Open(f.o)
		complete = left >= 0
		if err != nil {
			logtest.ExpectError(t, err, log.ErrTooManyFiles)
			continue
		}
		f.wantAllOnline(d)
	}
}
