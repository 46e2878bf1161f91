package logdirs

import (
	"maps"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
)

func TestLockingChangesOnlyTheLockFiles(t *testing.T) {
	f := newSteppedFixture(t)
	d := f.open()
	f.committed(d, "/a", 0, "a")
	d.SetBrokerEpoch(7)
	a := dirID(d, "/a")
	f.close(d)
	f.must(f.disk.MkdirAll("/empty"))
	before := f.tree("/")

	o := f.o
	o.Paths = []string{"/a", "/b", "/empty", "/absent"}
	locked, err := Lock(o)
	f.must(err)
	if dirs := locked.Dirs(); dirs[0].ID != a || dirs[2].ID != [16]byte{} || dirs[3].Err != nil {
		t.Errorf("the directories are %+v, want the id of /a, none for /empty, and no error for /absent", dirs)
	}
	_, err = Lock(f.o)
	logtest.ExpectError(t, err, ErrLocked)
	f.must(locked.Close())
	if after := f.tree("/"); !maps.Equal(before, after) {
		t.Errorf("the files are %v, want %v", after, before)
	}
	if got := f.open().PreviousBrokerEpoch(); got != 7 {
		t.Errorf("the stop before a refused start has the epoch %d, want 7", got)
	}
}

func TestMetadataDirIsFormattedBetweenLockAndOpen(t *testing.T) {
	f := newSteppedFixture(t)
	f.o.ClusterID, f.o.MetadataDir = "", "/a/"
	locked, err := Lock(f.o)
	f.must(err)
	_, err = Lock(f.o)
	logtest.ExpectError(t, err, ErrLocked)
	f.must(logfile.FormatAs(f.disk, "/a", "late", f.o.NodeID, [16]byte{5}))
	d, err := locked.Open(OpenOptions{ClusterID: "late", DirectoryIDs: map[string][16]byte{"/a": {9}, "/b/": {6}}})
	f.must(err)
	f.must(locked.Close())
	_, err = Lock(f.o)
	logtest.ExpectError(t, err, ErrLocked)
	b, err := logfile.ReadMetaProperties(f.disk, "/b")
	if err != nil || dirID(d, "/a") != [16]byte{5} || b.DirectoryID != [16]byte{6} || b.ClusterID != "late" {
		t.Errorf("/a has the id %v and /b has %+v, %v; want the formatted id, and the restored one", dirID(d, "/a"), b, err)
	}
}

func TestOpenRefusesAnotherClusterAndUnlocks(t *testing.T) {
	f := newSteppedFixture(t)
	f.close(f.open())
	locked, err := Lock(f.o)
	f.must(err)
	_, err = locked.Open(OpenOptions{ClusterID: "other"})
	logtest.ExpectError(t, err, logfile.ErrInconsistent)
	f.close(f.open())
}

func TestBadDiskAtTheStartIsOffline(t *testing.T) {
	for name, breakIt := range map[string]func(f *dirsFixture){
		"damaged meta.properties": func(f *dirsFixture) {
			f.must(vfs.WriteFile(f.disk, "/b/meta.properties", []byte("\x00\x00"), vfs.Synced))
		},
		"read-only": func(f *dirsFixture) {
			f.o.FS = &vfs.Fault{FS: f.disk, Hook: func(op vfs.Op, name string) error {
				if op.Changes() && strings.HasPrefix(name, "/b") {
					return syscall.EROFS
				}
				return nil
			}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newSteppedFixture(t)
			d := f.open()
			f.committed(d, "/a", 0, "a")
			f.close(d)
			breakIt(f)
			d = f.open()
			logtest.ExpectError(t, d.Dirs()[1].Err, log.ErrDirOffline)
			wantValues(t, d.Get("t", 0), "0:a")
		})
	}
}
