package logdirs

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/log/logfile"
)

// In ZooKeeper mode, a broker accepts a meta.properties file written by Apache Kafka 3.9. It adds a
// directory id, leaves the file at version 0, and keeps the id across restarts.
func TestBrokerOnZooKeeperUsesMetaPropertiesVersion0(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, logfile.MetaPropertiesFile)
	if err := os.WriteFile(path,
		[]byte("#\n#Sun Nov 22 20:00:00 UTC 2026\nbroker.id=3\ncluster.id=AAAAAAAAAAAAAAAAAAAAAg\nversion=0\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	open := func() Dir {
		t.Helper()
		d, err := Open(Options{Paths: []string{dir}, NodeID: 3, ClusterID: "AAAAAAAAAAAAAAAAAAAAAg", ZooKeeper: true})
		if err != nil {
			t.Fatal(err)
		}
		first := d.Dirs()[0]
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		return first
	}
	first := open()
	m, err := logfile.ReadMetaProperties(vfs.OS{}, dir)
	if err != nil || m.Version != 0 || m.NodeID != 3 || m.ClusterID != "AAAAAAAAAAAAAAAAAAAAAg" ||
		m.DirectoryID != first.ID || first.ID == [16]byte{} {
		t.Errorf("%+v %v, the directory is %x", m, err, first.ID)
	}
	text, err := os.ReadFile(path)
	if err != nil || !strings.Contains(string(text), "\nbroker.id=3\n") || strings.Contains(string(text), "node.id") {
		t.Errorf("%s %v", text, err)
	}
	if again := open(); again.ID != first.ID {
		t.Errorf("the directory's id was %x and is %x", first.ID, again.ID)
	}
}

// A KRaft node refuses the log directory of a ZooKeeper-mode broker, and vice versa. The directory
// stays unchanged.
func TestDirectoryOfTheOtherEngineIsRefused(t *testing.T) {
	for _, c := range []struct {
		text string
		zk   bool
		want string
	}{
		{"version=0\nbroker.id=3\ncluster.id=x\n", false, "set zookeeper.connect"},
		{"version=1\nnode.id=3\ncluster.id=x\n", true, "remove zookeeper.connect"},
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, logfile.MetaPropertiesFile), []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := Open(Options{Paths: []string{dir}, NodeID: 3, ZooKeeper: c.zk})
		if !errors.Is(err, logfile.ErrInconsistent) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: %v", c.text, err)
		}
		if text, _ := os.ReadFile(filepath.Join(dir, logfile.MetaPropertiesFile)); string(text) != c.text {
			t.Errorf("it was written: %s", text)
		}
	}
}

// If syncing a parent directory fails, Format must not write meta.properties. Parents are synced
// only while that file is missing, so no later start would retry the sync.
func TestDirectoryIsNotFormattedIfItsParentCannotBeSynced(t *testing.T) {
	disk := &vfs.Fault{FS: vfstest.NewMem(nil), Hook: func(op vfs.Op, name string) error {
		if op == vfs.OpSyncDir && filepath.Base(name) == "volume" {
			return syscall.EIO
		}
		return nil
	}}
	if err := disk.MkdirAll("/volume/data"); err != nil {
		t.Fatal(err)
	}
	err := logfile.Format(disk, "/volume/data", "AAAAAAAAAAAAAAAAAAAAAg", 1)
	formatted := vfs.Exists(disk, logfile.MetaPropertiesPath("/volume/data"))
	if !errors.Is(err, syscall.EIO) || formatted {
		t.Errorf("got the error %v and formatted=%v, want EIO and false", err, formatted)
	}
}
