package logdirs

import (
	"slices"
	"testing"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
)

func TestRemovedLogIsMissingUntilItIsBack(t *testing.T) {
	f := newSteppedFixture(t)
	d := f.open()
	_, err := f.committed(d, "/a", 0, "a", "b").DeleteRecordsBefore(1)
	f.must(err)
	f.close(d)
	f.must(f.disk.Rename("/a/t-0", "/away"))
	f.must(f.disk.SyncDir("/"))
	for range 2 {
		d = f.open()
		if !d.Missing(topicT, idOfT) || d.Get("t", 0) != nil || !slices.Equal(d.NotOpen(), []ident.TopicPartition{topicT}) {
			t.Fatalf("missing %v, not open %v; want t-0", d.Missing(topicT, idOfT), d.NotOpen())
		}
		f.close(d)
		f.powerFails()
	}
	f.must(f.disk.Rename("/away", "/a/t-0"))
	d = f.open()
	wantValues(t, d.Get("t", 0), "1:b")
	if d.Missing(topicT, idOfT) {
		t.Error("the log is still missing")
	}
}

func TestOnlyLogsThatHadRecordsAreMissing(t *testing.T) {
	remove := func(f *dirsFixture) { f.must(f.disk.RemoveAll("/a/t-0")) }
	for name, c := range map[string]struct {
		story func(f *dirsFixture, d *Dirs)
		want  bool
	}{
		"removed after a kill, before any checkpoint": {want: true, story: func(f *dirsFixture, d *Dirs) {
			f.committed(d, "/a", 0, "a")
			f.disk.Kill()
			remove(f)
		}},
		"its segments were removed": {want: true, story: func(f *dirsFixture, d *Dirs) {
			f.committed(d, "/a", 0, "a")
			f.close(d)
			f.must(f.disk.Remove(logfile.SegmentPath("/a/t-0", 0, logfile.LogSuffix)))
		}},
		"removed without ever having had records": {story: func(f *dirsFixture, d *Dirs) {
			f.committed(d, "/a", 0)
			f.close(d)
			remove(f)
		}},
		"a power failure before the first flush": {story: func(f *dirsFixture, d *Dirs) {
			f.committed(d, "/a", 0, "a")
			f.must(d.Checkpoint())
			f.powerFails()
		}},
		"moved to the other disk": {story: func(f *dirsFixture, d *Dirs) {
			f.committed(d, "/a", 0, "a")
			f.close(d)
			f.must(f.disk.Rename("/a/t-0", "/b/t-0"))
		}},
		"marked as stray by a process that wrote no checkpoint afterwards": {story: func(f *dirsFixture, d *Dirs) {
			f.committed(d, "/a", 0, "a")
			f.close(d)
			f.must(f.disk.Rename("/a/t-0", logfile.NewRetiredPath("/a", topicT, logfile.StrayDirSuffix)))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newSteppedFixture(t)
			c.story(f, f.open())
			for range 2 {
				if got := f.open().Missing(topicT, idOfT); got != c.want {
					t.Errorf("missing is %v, want %v", got, c.want)
				}
				f.disk.Kill()
			}
		})
	}
}

func TestNewLogDoesNotInheritTheOffsetsOfAMissingOne(t *testing.T) {
	f := newSteppedFixture(t)
	d := f.open()
	_, err := f.committed(d, "/a", 0, "a", "b").DeleteRecordsBefore(2)
	f.must(err)
	f.close(d)
	f.must(f.disk.RemoveAll("/a/t-0"))
	f.committed(f.open(), "/a", 1, "x")
	f.disk.Kill()
	wantValues(t, f.open().Get("t", 0), "0:x")
}

func TestMissingDirIsRememberedUntilItIsForgotten(t *testing.T) {
	f := newSteppedFixture(t)
	want := func(want bool, when string, o OpenOptions) *Dirs {
		t.Helper()
		f.powerFails()
		locked, err := Lock(f.o)
		f.must(err)
		d, err := locked.Open(o)
		f.must(err)
		if d.DirMayBeMissing() != want {
			t.Fatalf("%s: a directory may be missing is %v, want %v", when, !want, want)
		}
		return d
	}
	want(true, "with new directories", OpenOptions{})
	want(true, "at the next start", OpenOptions{}).ForgetMissingDir()
	want(false, "after it was forgotten", OpenOptions{})
	want(true, "if the caller says so", OpenOptions{DirMissing: true})
	want(true, "at the start after that", OpenOptions{})
}

// Recovery treats damage above the recovery point as a write lost in a power failure, and truncates
// the log there. It must not do so for a damaged log that was copied into a new log directory. That
// log must be reported as corrupt and keep its records.
func TestLogCopiedIntoANewDirectoryIsNotCutAtItsDamage(t *testing.T) {
	f := newSteppedFixture(t)
	d := f.open()
	threeSegments(f, d)
	f.close(d)
	f.copyTree("/a/t-0", "/new/t-0")
	f.must(logio.UpdateFile(f.disk, logfile.SegmentPath("/new/t-0", 0, logfile.LogSuffix), writeAll(make([]byte, 30))))
	f.o.Paths = []string{"/new"}
	for range 2 {
		logtest.ExpectError(t, f.open().Broken("t", 0), log.ErrCorrupt)
		if s, err := logfile.Summarize(f.disk, "/new/t-0"); s.End != 6 {
			t.Fatalf("the files end at offset %d, %v; want 6", s.End, err)
		}
		f.disk.Kill()
	}
}
