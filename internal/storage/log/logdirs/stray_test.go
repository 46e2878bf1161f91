package logdirs

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
)

// strayWithoutFirstRecord writes the records a, b and c to partition t-0, deletes the first, and
// marks the log as stray.
func strayWithoutFirstRecord(f *dirsFixture, d *Dirs) {
	f.t.Helper()
	_, err := f.committed(d, "/b", 0, "a", "b", "c").DeleteRecordsBefore(1)
	f.must(err)
	f.must(d.MarkStray("t", 0))
}

func TestStrayLogComesBack(t *testing.T) {
	for name, meanwhile := range map[string]func(f *dirsFixture, d *Dirs) *Dirs{
		"at once": func(_ *dirsFixture, d *Dirs) *Dirs { return d },
		"after a power failure": func(f *dirsFixture, _ *Dirs) *Dirs {
			f.powerFails()
			return f.open()
		},
		"in the place of an empty log": func(f *dirsFixture, d *Dirs) *Dirs {
			f.committed(d, "/a", 0)
			return d
		},
		"rather than a shorter one": func(f *dirsFixture, d *Dirs) *Dirs {
			f.committed(d, "/a", 1, "x")
			f.must(d.MarkStray("t", 0))
			return d
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newSteppedFixture(t)
			d := f.open()
			strayWithoutFirstRecord(f, d)
			d = meanwhile(f, d)
			f.must(d.Restore(topicT, [16]byte{2}))
			if l := d.Get("t", 0); l != nil && l.EndOffset() > 0 {
				t.Fatal("the log has come back for another topic of its name")
			}
			f.must(d.Restore(topicT, idOfT))
			wantValues(t, d.Get("t", 0), "1:b 2:c")
			if hw := d.Get("t", 0).HighWatermark(); hw != 3 || len(f.setAside("/b")) > 0 {
				t.Errorf("the high watermark is %d and %v is set aside, want 3 and nothing", hw, f.setAside("/b"))
			}
			f.powerFails()
			wantValues(t, f.open().Get("t", 0), "1:b 2:c")
		})
	}
}

func TestStrayLogOfApacheKafkaComesBack(t *testing.T) {
	dir := kafkaDir(t)
	fsys := vfs.OS{}
	id, err := logfile.ReadTopicID(fsys, dir+"/golden-0")
	f := &dirsFixture{t: t, o: kafkaOptions(dir)}
	f.must(err)
	f.must(fsys.Rename(dir+"/golden-0", dir+"/golden-0.0123456789abcdef0123456789abcdef-stray"))
	for kind := range logfile.CheckpointKind(logfile.CheckpointKinds) {
		f.must(vfs.WriteFile(fsys, dir+"/"+kind.File(), nil, vfs.Unsynced))
	}
	d := f.open()
	defer f.close(d)
	f.must(d.Restore(ident.TopicPartition{Topic: "golden", Partition: 0}, id))
	checkGolden(t, d)
	if start := d.Get("golden", 0).StartOffset(); start != 2 {
		t.Errorf("the log starts at %d, want 2", start)
	}
}

func TestWhatDoesNotComeBack(t *testing.T) {
	f := newSteppedFixture(t)
	d := f.open()
	f.committed(d, "/a", 0, "a")
	f.must(d.SetAside(topicT, "it is damaged"))
	f.close(d)
	d = f.open()
	if err := d.Restore(topicT, idOfT); err != nil || d.Get("t", 0) != nil {
		t.Fatalf("a log that was set aside for good has come back: %v", err)
	}
	strayWithoutFirstRecord(f, d)
	f.committed(d, "/a", 1, "x")
	f.must(d.Restore(topicT, idOfT))
	wantValues(t, d.Get("t", 0), "0:x")
}

func TestStrayLogSurvivesACrashAtEveryStep(t *testing.T) {
	atEveryStep(t, func(f *dirsFixture, arm func()) func(bool) {
		d := f.open()
		_, err := f.committed(d, "/b", 0, "a", "b", "c").DeleteRecordsBefore(1)
		f.must(err)
		f.close(d)
		d = f.open()
		arm()
		if d.MarkStray("t", 0) == nil {
			_ = d.Restore(topicT, idOfT)
		}
		return func(bool) {
			d := f.open()
			if d.Missing(topicT, idOfT) {
				t.Fatal("the log is missing")
			}
			f.must(d.Restore(topicT, idOfT))
			wantValues(t, d.Get("t", 0), "1:b 2:c")
		}
	})
}

func TestFutureLogComesBackIfItsLogIsGone(t *testing.T) {
	f := newSteppedFixture(t)
	d := f.open()
	l := f.committed(d, "/a", 0, "a")
	future, err := d.CreateFuture("t", 0, dirID(d, "/b"))
	f.must(err)
	f.must(copyAll(l, future))
	f.close(d)
	f.must(f.disk.RemoveAll("/a"))
	d = f.open()
	f.must(d.Restore(topicT, idOfT))
	wantValues(t, d.Get("t", 0), "0:a")
}

func TestSetAsideIsListedAndRemoved(t *testing.T) {
	f := newSteppedFixture(t)
	d := f.open()
	strayWithoutFirstRecord(f, d)
	metadata := logfile.NewRetiredPath("/b", ident.TopicPartition{Topic: "__cluster_metadata", Partition: 0}, logfile.StrayDirSuffix)
	f.must(f.disk.MkdirAll(metadata))
	f.must(logfile.WriteSetAsideReason(f.disk, metadata, "another history"))

	list := f.setAside("/b")
	if len(list) != 2 || !list[0].MetadataLog || list[0].ComesBack || list[0].Reason != "another history" {
		t.Fatalf("set aside: %+v, want the metadata log first", list)
	}
	want := logfile.SetAside{
		Name: list[1].Name, Topic: "t", TopicID: idOfT, Reason: logfile.ReasonStray,
		Bytes: list[1].Bytes, StartOffset: 1, EndOffset: 3, ComesBack: true,
	}
	if list[1] != want || !strings.HasPrefix(want.Name, "t-0.") || want.Bytes < int64(3*len(logtest.Batch("a"))) {
		t.Errorf("got %+v, want %+v", list[1], want)
	}
	if n, bytes, _ := logfile.SetAsideSize(f.disk, "/b", nil); n != 2 || bytes != list[0].Bytes+list[1].Bytes {
		t.Errorf("%d directories with %d bytes, want those of %+v", n, bytes, list)
	}
	for _, name := range []string{"meta.properties", "../b/" + want.Name, ""} {
		logtest.ExpectError(t, logfile.RemoveSetAside(f.disk, "/b", name), logfile.ErrNotFound)
	}
	for _, a := range list {
		f.must(logfile.RemoveSetAside(f.disk, "/b", a.Name))
		logtest.ExpectError(t, logfile.RemoveSetAside(f.disk, "/b", a.Name), logfile.ErrNotFound)
	}
	if n, _, _ := logfile.SetAsideSize(f.disk, "/b", nil); n != 0 || d.Restore(topicT, idOfT) != nil || d.Get("t", 0) != nil {
		t.Errorf("%d directories are left, or the removed log has come back", n)
	}
}

// When a stray log is moved aside, a JSON file in its directory describes it. The log is restored
// only if that file has version 0, the only version that any release writes.
func TestStrayLogComesBackOnlyIfItsNoteHasAKnownVersion(t *testing.T) {
	for version, want := range []bool{true, false} {
		f := newSteppedFixture(t)
		d := f.open()
		strayWithoutFirstRecord(f, d)
		f.close(d)
		note := fmt.Appendf(nil, `{"version": %d, "topic": "t", "partition": 0, "reason": "stray",
			"comesBack": true, "logStartOffset": 1, "recoveryPoint": 3, "highWatermark": 3}`, version)
		f.must(vfs.WriteFile(f.disk, "/b/"+f.setAside("/b")[0].Name+"/"+logfile.SetAsideFile, note, vfs.Synced))
		d = f.open()
		f.must(d.Restore(topicT, idOfT))
		served, kept := d.Get("t", 0) != nil, len(f.setAside("/b")) == 1
		if served != want || kept == want {
			t.Errorf("version %d: served=%v and set aside=%v, want %v and %v", version, served, kept, want, !want)
		}
	}
}
