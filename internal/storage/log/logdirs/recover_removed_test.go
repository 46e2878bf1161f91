package logdirs

import (
	"context"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
)

// stoppedWithFourSegments returns a cleanly stopped fixture. Its partition t-0 has segments at the
// offsets 0, 2, 4 and 6, and the log start offset 1.
func stoppedWithFourSegments(t *testing.T) *dirsFixture {
	f := newSteppedFixture(t)
	d := f.open()
	d.SetBrokerEpoch(3)
	l := threeSegments(f, d)
	f.must(roll(l))
	put(t, l, "g")
	l.SetHighWatermark(7)
	_, err := l.DeleteRecordsBefore(1)
	f.must(err)
	f.close(d)
	return f
}

func (f *dirsFixture) moveSegments(from, to string, bases ...int64) {
	f.must(vfs.MakeDir(f.disk, to))
	for _, base := range bases {
		f.must(f.disk.Rename(logfile.SegmentPath(from, base, logfile.LogSuffix), logfile.SegmentPath(to, base, logfile.LogSuffix)))
	}
}

// openWithHole opens the log directories, and checks which offset range of partition t-0 is
// reported as missing. A zero Hole means that nothing may be missing.
func (f *dirsFixture) openWithHole(want log.Hole) *Dirs {
	f.t.Helper()
	d := f.open()
	if got, _ := d.Get("t", 0).Hole(); got != want {
		f.t.Fatalf("the hole is %+v, want %+v", got, want)
	}
	if want != (log.Hole{}) && (d.PreviousBrokerEpoch() != -1 || d.IntactSince() != -1) {
		f.t.Fatalf("with a hole: clean with epoch %d and intact since %d, want -1 and -1", d.PreviousBrokerEpoch(), d.IntactSince())
	}
	d.SetBrokerEpoch(4)
	return d
}

// Segments are removed by hand. The log must report the missing offset range after a clean restart
// and after a power failure, until the segments are put back.
func TestRemovedSegmentsAreAHole(t *testing.T) {
	for name, c := range map[string]struct {
		removed []int64
		want    log.Hole
	}{
		"the oldest":     {[]int64{0}, log.Hole{From: 1, To: 2}},
		"the two oldest": {[]int64{0, 2}, log.Hole{From: 1, To: 4}},
		"a middle one":   {[]int64{2}, log.Hole{From: 2, To: 4}},
		"both kinds":     {[]int64{0, 4}, log.Hole{From: 1, To: 6}},
	} {
		t.Run(name, func(t *testing.T) {
			f := stoppedWithFourSegments(t)
			f.moveSegments("/a/t-0", "/away", c.removed...)
			f.close(f.openWithHole(c.want))
			f.openWithHole(c.want)
			f.powerFails()
			f.close(f.openWithHole(c.want))
			f.moveSegments("/away", "/a/t-0", c.removed...)
			wantValues(t, f.openWithHole(log.Hole{}).Get("t", 0), "1:b 2:c 3:d 4:e 5:f 6:g")
		})
	}
}

func TestForgottenHoleStaysForgotten(t *testing.T) {
	f := stoppedWithFourSegments(t)
	f.moveSegments("/a/t-0", "/away", 0, 4)
	d := f.openWithHole(log.Hole{From: 1, To: 6})
	f.must(d.Get("t", 0).ForgetHole())
	f.close(d)
	if got := f.openWithHole(log.Hole{}).PreviousBrokerEpoch(); got != 4 {
		t.Errorf("the stop has the epoch %d, want 4", got)
	}
}

// A clean shutdown normally saves a list of the segments, but Apache Kafka and older releases do
// not. Even without that list, the broker must notice that the oldest segment was removed.
func TestOldestSegmentIsMissedWithoutAList(t *testing.T) {
	f := stoppedWithFourSegments(t)
	f.must(f.disk.Remove("/a/" + logfile.SegmentListFile))
	f.moveSegments("/a/t-0", "/away", 0)
	f.openWithHole(log.Hole{From: 1, To: 2})
}

func TestOtherChangesAreNoHole(t *testing.T) {
	retention := func(f *dirsFixture) *Dirs {
		d := f.openWithHole(log.Hole{})
		c := log.DefaultConfig()
		c.RetentionBytes = 1
		d.Get("t", 0).SetConfig(c)
		if n, err := d.Get("t", 0).DeleteOldSegments(context.Background()); n == 0 {
			f.t.Fatalf("retention has deleted nothing: %v", err)
		}
		return d
	}
	for name, change := range map[string]func(f *dirsFixture){
		"retention and a stop": func(f *dirsFixture) { f.close(retention(f)) },
		"retention and a kill": func(f *dirsFixture) {
			retention(f)
			f.disk.Kill()
		},
		"another program has compacted and stopped": func(f *dirsFixture) {
			f.moveSegments("/a/t-0", "/away", 2)
			f.must(vfs.WriteFile(f.disk, "/a/"+logfile.CleanShutdownFile, logfile.CleanShutdown{BrokerEpoch: 9}.Encode(), vfs.Synced))
		},
		"another program has deleted, compacted and crashed": func(f *dirsFixture) {
			f.moveSegments("/a/t-0", "/away", 0, 4)
			f.must(f.disk.Remove("/a/" + logfile.CleanShutdownFile))
		},
		"the last segment was removed": func(f *dirsFixture) { f.moveSegments("/a/t-0", "/away", 6) },
		"a copy with other segments": func(f *dirsFixture) {
			f.must(f.disk.Rename(logfile.SegmentPath("/a/t-0", 4, logfile.LogSuffix), logfile.SegmentPath("/a/t-0", 3, logfile.LogSuffix)))
			f.must(logio.CutFile(f.disk, logfile.SegmentPath("/a/t-0", 2, logfile.LogSuffix), int64(len(logtest.Batch("c")))))
		},
		"a list that is cut short": func(f *dirsFixture) {
			f.must(vfs.ReplaceFile(f.disk, "/a/"+logfile.SegmentListFile, []byte("epoch 3\nlog t-0 1 0 2 3 4 6"), vfs.Synced))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := stoppedWithFourSegments(t)
			change(f)
			f.openWithHole(log.Hole{})
		})
	}
}

// runningWithSuccessors returns a running broker whose partition t-0 has five segments. Four were
// written before a restart. The fifth was rolled afterwards, at offset 7.
func runningWithSuccessors(t *testing.T) *dirsFixture {
	f := stoppedWithFourSegments(t)
	d := f.openWithHole(log.Hole{})
	f.must(roll(d.Get("t", 0)))
	d.Step()
	return f
}

func TestMiddleSegmentsAreMissedAfterACrash(t *testing.T) {
	f := runningWithSuccessors(t)
	f.disk.Kill()
	f.moveSegments("/a/t-0", "/away", 2, 4)
	f.openWithHole(log.Hole{From: 2, To: 6})
	f.disk.Kill()
	f.must(f.openWithHole(log.Hole{From: 2, To: 6}).Get("t", 0).ForgetHole())
	f.disk.Kill()
	f.openWithHole(log.Hole{})
}

// After a crash, another program compacts two segments into one. The merged file happens to have
// the same bytes as the first segment. The broker must not report the second segment as missing.
func TestCompactionByAnotherProgramIsNoHoleAfterACrash(t *testing.T) {
	f := runningWithSuccessors(t)
	f.disk.Kill()
	records, err := logio.ReadFile(f.disk, logfile.SegmentPath("/a/t-0", 2, logfile.LogSuffix))
	f.must(err)
	f.must(vfs.ReplaceFile(f.disk, logfile.SegmentPath("/a/t-0", 2, logfile.LogSuffix), records, vfs.Synced))
	f.moveSegments("/a/t-0", "/away", 4)
	f.openWithHole(log.Hole{})
}

func TestEmptiedSegmentIsAHole(t *testing.T) {
	for base, want := range map[int64]log.Hole{0: {From: 1, To: 2}, 2: {From: 2, To: 4}} {
		for _, killed := range []bool{false, true} {
			f := stoppedWithFourSegments(t)
			if killed {
				f.openWithHole(log.Hole{})
				f.disk.Kill()
			}
			f.must(logio.CutFile(f.disk, logfile.SegmentPath("/a/t-0", base, logfile.LogSuffix), 0))
			f.close(f.openWithHole(want))
			f.openWithHole(want)
		}
	}
}
