package logdirs

import (
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
)

// twoCopies creates a log of partition t-0 in each of the log directories /a and /b. That can
// happen if /b is missing for a while. The log in /a is the newer one.
func twoCopies(f *dirsFixture, older string, epoch int32, newer string) {
	d := f.open()
	f.committed(d, "/b", 0, strings.Fields(older)...)
	f.close(d)
	f.o.Paths = []string{"/a"}
	d = f.open()
	f.committed(d, "/a", epoch, strings.Fields(newer)...)
	f.close(d)
	f.o.Paths = []string{"/a", "/b"}
}

func TestBestOfTwoCopiesIsServed(t *testing.T) {
	for name, c := range map[string]struct {
		newer string
		epoch int32
		sole  bool
		named string
		want  string
	}{
		"an empty copy loses":                             {"", 2, false, "/a", "/b"},
		"a shorter copy of a sole replica loses":          {"x", 2, true, "/a", "/b"},
		"a longer copy of a sole replica wins":            {"x y z", 2, true, "/a", "/a"},
		"a copy that has not caught up loses":             {"a", 0, false, "/a", "/b"},
		"a copy that has followed a later leader wins":    {"x", 2, false, "/a", "/a"},
		"of equal copies the metadata chooses the first":  {"a b", 0, false, "/a", "/a"},
		"of equal copies the metadata chooses the second": {"a b", 0, true, "/b", "/b"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newSteppedFixture(t)
			twoCopies(f, "a b", c.epoch, c.newer)
			f.close(f.open()) // a broker that stops again before it has loaded the metadata
			d := f.open()
			_, err := d.Create("t", idOfT, 0, [16]byte{}, nil)
			logtest.ExpectError(t, err, logfile.ErrInconsistent)
			f.must(d.Select(Placement{TopicPartition: topicT, TopicID: idOfT, Dir: dirID(d, c.named), Sole: c.sole}))
			for range 2 {
				l := d.Get("t", 0)
				if l == nil || logDirOf(l) != c.want || l.HighWatermark() != l.EndOffset() {
					t.Fatalf("the log is %+v, want the one in %s with its high watermark", l, c.want)
				}
				aside := append(f.setAside("/a"), f.setAside("/b")...)
				if len(aside) != 1 || aside[0].ComesBack || !strings.Contains(aside[0].Reason, c.want) {
					t.Fatalf("set aside: %+v, want the other copy", aside)
				}
				f.powerFails()
				d = f.open()
			}
		})
	}
}

func TestCopyOfAnotherTopicBecomesAStrayLog(t *testing.T) {
	f := newSteppedFixture(t)
	twoCopies(f, "a b", 0, "x")
	other := [16]byte{2}
	f.must(f.disk.Remove("/a/t-0/" + logfile.PartitionMetadataFile))
	f.must(logio.UpdateFile(f.disk, "/a/t-0/"+logfile.PartitionMetadataFile, writeAll(logfile.EncodePartitionMetadata(other))))
	d := f.open()
	f.must(d.Select(Placement{TopicPartition: topicT, TopicID: other, Sole: true}))
	wantValues(t, d.Get("t", 0), "0:x")
	if aside := f.setAside("/b"); len(aside) != 1 || !aside[0].ComesBack || aside[0].TopicID != idOfT {
		t.Errorf("set aside: %+v, want a stray log of the first topic", aside)
	}
}

func TestDamagedLogOfAnEarlierTopicIsNotInTheWay(t *testing.T) {
	f := newSteppedFixture(t)
	d := f.open()
	f.must(f.committed(d, "/a", 0, "a", "b").Flush(2))
	f.must(d.Checkpoint())
	f.disk.Kill()
	f.must(logio.UpdateFile(f.disk, logfile.SegmentPath("/a/t-0", 0, logfile.LogSuffix), writeAll(make([]byte, 30))))
	d = f.open()
	f.must(d.Select(Placement{TopicPartition: topicT, TopicID: idOfT}))
	logtest.ExpectError(t, d.Broken("t", 0), log.ErrCorrupt)
	f.must(d.Select(Placement{TopicPartition: topicT, TopicID: [16]byte{2}}))
	_, err := d.Create("t", [16]byte{2}, 0, [16]byte{}, nil)
	f.must(err)
	if aside := f.setAside("/a"); len(aside) != 1 {
		t.Errorf("set aside: %+v, want the damaged log", aside)
	}
}

// The cleanup finds the rule for set-aside data by its topic id, and keeps data without one.
func TestATornCopyWithoutItsTopicIDIsRemovedWithItsTopic(t *testing.T) {
	segment := logfile.SegmentPath("/a/t-0", 0, logfile.LogSuffix)
	tear := func(f *dirsFixture) {
		f.must(logio.UpdateFile(f.disk, segment, func(file vfs.File) error { return file.Truncate(48) }))
	}
	for name, c := range map[string]struct {
		damage     func(*dirsFixture)
		wasFlushed bool
		wantKept   int
	}{
		"a part of the first batch was written":        {tear, false, 0},
		"a whole batch may belong to another topic":    {func(*dirsFixture) {}, false, 1},
		"a flushed batch was damaged, and is not torn": {tear, true, 1},
		"an intact batch follows a damaged header":     {func(f *dirsFixture) { logtest.FlipByte(f.t, f.disk, segment, 16) }, false, 1},
	} {
		t.Run(name, func(t *testing.T) {
			f := newSteppedFixture(t)
			twoCopies(f, "a b c", 0, "a b")
			f.must(f.disk.Remove("/a/t-0/" + logfile.PartitionMetadataFile))
			c.damage(f)
			if !c.wasFlushed {
				f.must(f.disk.Remove("/a/" + logfile.RecoveryPointCheckpointFile))
			}
			d := f.open()
			defer f.close(d)
			f.must(d.Select(Placement{TopicPartition: topicT, TopicID: idOfT}))
			wantValues(t, d.Get("t", 0), "0:a 1:b 2:c")
			d.ReviewSetAside(func(id [16]byte, _ int32) AsideRule { return AsideRule{Deleted: id == idOfT} })
			if aside := f.setAside("/a"); len(aside) != c.wantKept {
				t.Errorf("set aside: %+v, want %d directories", aside, c.wantKept)
			}
		})
	}
}
