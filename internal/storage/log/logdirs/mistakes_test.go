package logdirs

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
)

// This file contains shared helpers for the tests of operator mistakes.

var (
	topicT = ident.TopicPartition{Topic: "t", Partition: 0}
	idOfT  = [16]byte{1} // the topic id that dirsFixture.create uses
)

// newSteppedFixture returns a fixture without background goroutines, so that a test can simulate a
// crash at any point.
func newSteppedFixture(t *testing.T) *dirsFixture {
	f := newDirsFixture(t)
	f.o.Stepped = true
	return f
}

func (f *dirsFixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// committed creates partition t-0 in the given log directory. It appends one batch per value, and
// moves the high watermark to the end.
func (f *dirsFixture) committed(d *Dirs, path string, epoch int32, values ...string) *log.Log {
	f.t.Helper()
	l, err := d.Create(topicT.Topic, idOfT, topicT.Partition, dirID(d, path), nil)
	f.must(err)
	for _, v := range values {
		_, err := appendLeader(l, logtest.Batch(v), epoch, log.Coordinator)
		f.must(err)
	}
	l.SetHighWatermark(l.EndOffset())
	return l
}

// powerFails simulates a power failure, which discards all data that was not synced.
func (f *dirsFixture) powerFails() {
	f.disk = f.disk.Crash(nil)
	f.o.FS = f.disk
}

// copyTree is cp -r.
func (f *dirsFixture) copyTree(from, to string) {
	f.t.Helper()
	names, err := f.disk.ReadDir(from)
	f.must(err)
	f.must(vfs.MakeDir(f.disk, to))
	for _, e := range names {
		if e.IsDir() {
			f.copyTree(filepath.Join(from, e.Name()), filepath.Join(to, e.Name()))
			continue
		}
		b, err := logio.ReadFile(f.disk, filepath.Join(from, e.Name()))
		f.must(err)
		f.must(vfs.ReplaceFile(f.disk, filepath.Join(to, e.Name()), b, vfs.Synced))
	}
}

// replace deletes the directory at path, and moves another directory there.
func (f *dirsFixture) replace(path, with string) {
	f.t.Helper()
	f.must(f.disk.RemoveAll(path))
	f.must(f.disk.Rename(with, path))
}

// tree returns the content of all files below a path, except lock files.
func (f *dirsFixture) tree(path string) map[string]string {
	f.t.Helper()
	names, err := f.disk.ReadDir(path)
	f.must(err)
	files := map[string]string{path: "directory"}
	for _, e := range names {
		name := filepath.Join(path, e.Name())
		if e.IsDir() {
			for below, content := range f.tree(name) {
				files[below] = content
			}
		} else if e.Name() != logfile.LockFile {
			b, err := logio.ReadFile(f.disk, name)
			f.must(err)
			files[name] = string(b)
		}
	}
	return files
}

func (f *dirsFixture) setAside(path string) []logfile.SetAside {
	f.t.Helper()
	list, err := logfile.ListSetAside(f.disk, path)
	f.must(err)
	return list
}

// wantValues checks all records of a log against a space-separated list of offset:value pairs.
func wantValues(t *testing.T, l *log.Log, want string) {
	t.Helper()
	if l == nil {
		t.Fatalf("there is no log, want one with %q", want)
	}
	got, err := logtest.Values(l, l.StartOffset())
	if err != nil || !slices.Equal(got, strings.Fields(want)) {
		t.Fatalf("the log has %q, %v; want %q", got, err, want)
	}
}

// valuesAside returns the records in a partition directory that the broker has set aside instead of
// deleting it. It reads a temporary copy, so that the directory stays unchanged.
func (f *dirsFixture) valuesAside(path string) []string {
	f.t.Helper()
	f.copyTree(path, "/copy/t-0")
	defer f.disk.RemoveAll("/copy")
	f.must(logio.RemoveFile(f.disk, "/copy/t-0/"+logfile.SetAsideFile))
	l, err := log.Open(log.Options{Dir: "/copy/t-0", FS: f.disk, SameBoot: true})
	f.must(err)
	defer l.Maintenance().Abandon()
	got, err := logtest.Values(l, l.StartOffset())
	f.must(err)
	return got
}

// writeAll overwrites the beginning of a file.
func writeAll(b []byte) func(vfs.File) error {
	return func(f vfs.File) error {
		_, err := f.WriteAt(b, 0)
		return err
	}
}

// atEveryStep runs a scenario repeatedly, and simulates a crash one disk change later each time.
// The scenario calls arm() to start counting the changes. The last run is the first one that
// completes.
//
// The check that the scenario returns is called twice per run: on the disk as a power failure
// leaves it, and as a kill leaves it.
func atEveryStep(t *testing.T, do func(f *dirsFixture, arm func()) (check func(complete bool))) {
	for n, complete := 0, false; !complete; n++ {
		f := newSteppedFixture(t)
		left := -1
		complete = true
		f.o.FS = &vfs.Fault{FS: f.disk, Hook: func(op vfs.Op, _ string) error {
			if left == 0 {
				complete = false
				return vfs.ErrFault
			}
			if op.Changes() && left > 0 {
				left--
			}
			return nil
		}}
		check := do(f, func() { left = n })
		disk := f.disk
		for _, f.disk = range []*vfstest.Mem{disk.Crash(nil), disk} {
			f.disk.Kill()
			f.o.FS = f.disk
			check(complete)
		}
	}
}
