package logdirs

import (
	"io/fs"
	"math"
	"slices"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
)

// compactedWithHole returns a log whose segment at offset 0 is missing, and whose segments at
// offsets 2 and 4 are marked as compacted. It also returns all batches that the log had before the
// loss.
func compactedWithHole(f *dirsFixture) (*Dirs, *log.Log, []record.Batch) {
	d := f.open()
	d.SetBrokerEpoch(3)
	l := threeSegments(f, d)
	f.must(roll(l))
	put(f.t, l, "g")
	leader := batchesOfLog(f, l)
	f.close(d)
	f.moveSegments("/a/t-0", "/away", 0)
	f.markCompacted(6)
	d = f.open()
	l = d.Get("t", 0)
	return d, l, leader
}

func TestReplacedSegmentStaysIfTheLeaderLacksABatch(t *testing.T) {
	for lacks, want := range map[int]string{1: "", 2: "2:c 3:d", 5: "4:e 5:f"} {
		f := newSteppedFixture(t)
		_, l, leader := compactedWithHole(f)
		_, err := fillFrom(l, slices.Delete(leader, lacks, lacks+1))
		f.must(err)
		f.powerFails()
		var got []string
		for _, aside := range f.setAside("/a") {
			got = append(got, f.valuesAside("/a/"+aside.Name)...)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("the leader lacks offset %d: %q is set aside, want %q", lacks, got, want)
		}
	}
}

func TestReplacedSegmentsSurviveACrashAtEveryStep(t *testing.T) {
	atEveryStep(t, func(f *dirsFixture, arm func()) func(bool) {
		_, l, leader := compactedWithHole(f)
		arm()
		_, _ = fillFrom(l, leader)
		return func(bool) {
			l := f.open().Get("t", 0)
			got, err := logtest.Values(l, l.StartOffset())
			f.must(err)
			for _, aside := range f.setAside("/a") {
				got = append(got, f.valuesAside("/a/"+aside.Name)...)
			}
			for _, want := range sixRecords[2:] {
				if !slices.Contains(got, want) {
					t.Fatalf("the disk has only %q, want %s too", got, want)
				}
			}
		}
	})
}

func TestPatchWithoutRoomFreesOnlyItsOwnSpace(t *testing.T) {
	f := newSteppedFixture(t)
	d, l, leader := compactedWithHole(f)
	for _, b := range leader[:5] {
		f.must(l.FillHole(b, math.MaxInt32))
	}
	names, err := f.disk.ReadDir("/a")
	f.must(err)
	isPatch := func(e fs.DirEntry) bool { return strings.HasSuffix(e.Name(), logfile.DeleteDirSuffix) }
	patchDir := "/a/" + names[slices.IndexFunc(names, isPatch)].Name()
	f.disk.SetLimit(f.disk.Used())
	logtest.ExpectError(t, l.FillHole(leader[5], math.MaxInt32), log.ErrNoSpace)
	wantValues(t, l, "2:c 3:d 4:e 5:f 6:g")
	d.background.removeDue(d.dirs[0])
	if vfs.Exists(f.disk, patchDir) {
		t.Error("the patch keeps the disk full")
	}
	logtest.ExpectError(t, l.FillHole(leader[0], math.MaxInt32), log.ErrNoSpace)
	f.disk.SetLimit(0)
	_, err = fillFrom(l, leader)
	f.must(err)
	wantValues(t, l, "0:a 1:b 2:c 3:d 4:e 5:f 6:g")
}
