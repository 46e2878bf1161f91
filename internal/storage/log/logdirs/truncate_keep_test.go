package logdirs

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
)

var sixRecords = strings.Fields("0:a 1:b 2:c 3:d 4:e 5:f")

// threeSegments creates a log with three segments of two records each. None of the records is
// committed.
func threeSegments(f *dirsFixture, d *Dirs) *log.Log {
	l := f.committed(d, "/a", 0)
	for i, v := range strings.Fields("a b c d e f") {
		if i%2 == 0 {
			f.must(roll(l))
		}
		put(f.t, l, v)
	}
	return l
}

func TestTruncationKeepsCommittedRecords(t *testing.T) {
	for to := range int64(6) {
		t.Run(fmt.Sprint("to ", to), func(t *testing.T) {
			f := newSteppedFixture(t)
			hook := f.refusing()
			d := f.open()
			l := threeSegments(f, d)
			l.SetHighWatermark(to + 1)
			copies := 0
			*hook = func(op vfs.Op, name string) error {
				if op == vfs.OpCreate && strings.Contains(name, logfile.StrayDirSuffix) && strings.Contains(name, logfile.LogSuffix) {
					copies++
				}
				return nil
			}
			f.must(l.TruncateAndKeep(to, "the leader lacks them"))
			if copies != int(to%2) {
				t.Errorf("%d segments were copied, want only a part of one", copies)
			}
			put(t, l, "new")
			f.must(l.Flush(to + 1))
			want := strings.Join(sixRecords[:to], " ") + fmt.Sprintf(" %d:new", to)
			wantValues(t, l, want)

			f.powerFails()
			wantValues(t, f.open().Get("t", 0), want)
			aside := f.setAside("/a")
			if len(aside) != 1 || aside[0].ComesBack || aside[0].Reason != "the leader lacks them" ||
				aside[0].StartOffset != to || aside[0].EndOffset != 6 {
				t.Fatalf("set aside: %+v, want the offsets from %d to 6", aside, to)
			}
			if got := f.valuesAside("/a/" + aside[0].Name); !slices.Equal(got, sixRecords[to:]) {
				t.Errorf("set aside: %q, want %q", got, sixRecords[to:])
			}
		})
	}
}

func TestTruncationBelowTheFirstSegmentKeepsAll(t *testing.T) {
	f := newSteppedFixture(t)
	l := f.committed(f.open(), "/a", 0)
	f.must(l.TruncateFullyAndStartAt(10))
	put(t, l, "a")
	l.SetHighWatermark(11)
	f.must(l.TruncateAndKeep(3, "a test"))
	if got := f.valuesAside("/a/" + f.setAside("/a")[0].Name); l.EndOffset() != 3 || !slices.Equal(got, []string{"10:a"}) {
		t.Errorf("the log ends at %d, and %q is set aside; want 3 and 10:a", l.EndOffset(), got)
	}
}

func TestWhichRecordsAboveTheHighWatermarkAreKept(t *testing.T) {
	kill := func(f *dirsFixture, _ *Dirs) *Dirs {
		f.disk.Kill()
		return f.open()
	}
	stop := func(f *dirsFixture, d *Dirs) *Dirs {
		f.close(d)
		return f.open()
	}
	confirm := func(f *dirsFixture, d *Dirs) *Dirs {
		l := d.Get("t", 0)
		l.SetHighWatermark(6)
		put(t, l, "g")
		return d
	}
	type steps []func(*dirsFixture, *Dirs) *Dirs
	for name, c := range map[string]struct {
		steps steps
		want  int
	}{
		"none while the process runs":            {nil, 0},
		"none after a clean stop":                {steps{stop}, 0},
		"all after a kill":                       {steps{kill}, 1},
		"all after a kill and a clean stop":      {steps{kill, stop}, 1},
		"none after the high watermark passed":   {steps{kill, confirm}, 0},
		"none after that and another clean stop": {steps{kill, stop, confirm, stop}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			f := newSteppedFixture(t)
			d := f.open()
			threeSegments(f, d).SetHighWatermark(3)
			f.must(d.Checkpoint())
			for _, step := range c.steps {
				d = step(f, d)
			}
			l := d.Get("t", 0)
			to := l.HighWatermark()
			f.must(l.TruncateAndKeep(to, "a test"))
			if got := len(f.setAside("/a")); got != c.want || l.EndOffset() != to {
				t.Errorf("%d directories are set aside and the log ends at %d, want %d and %d", got, l.EndOffset(), c.want, to)
			}
		})
	}
}

func TestTruncationWaitsForSpace(t *testing.T) {
	f := newSteppedFixture(t)
	hook := f.refusing()
	d := f.open()
	l := threeSegments(f, d)
	l.SetHighWatermark(6)
	f.must(l.Flush(6))
	f.must(d.Checkpoint())
	for _, full := range []string{logfile.SetAsideFile, logfile.LogSuffix + vfs.TmpSuffix, logfile.RecoveryPointCheckpointFile} {
		*hook = func(op vfs.Op, name string) error {
			if op == vfs.OpWrite && strings.Contains(name, full) {
				return syscall.ENOSPC
			}
			return nil
		}
		logtest.ExpectError(t, l.TruncateAndKeep(1, "a test"), log.ErrNoSpace)
		wantValues(t, l, strings.Join(sixRecords, " "))
		if aside := f.setAside("/a"); len(aside) > 0 {
			t.Fatalf("without space for %s, %+v is left", full, aside)
		}
	}
	*hook = func(vfs.Op, string) error { return nil }
	f.must(l.TruncateAndKeep(1, "a test"))
	wantValues(t, l, "0:a")
}

func TestNoCrashDuringATruncationLosesARecord(t *testing.T) {
	for to := range int64(3) {
		atEveryStep(t, func(f *dirsFixture, arm func()) func(bool) {
			d := f.open()
			threeSegments(f, d).SetHighWatermark(6)
			f.close(d)
			d = f.open()
			arm()
			_ = d.Get("t", 0).TruncateAndKeep(to, "a test")
			return func(bool) {
				var found []string
				d := f.open()
				f.must(d.Restore(topicT, idOfT))
				if l := d.Get("t", 0); l != nil {
					wantValues(t, l, strings.Join(sixRecords[:l.EndOffset()], " "))
					found = slices.Clone(sixRecords[:l.EndOffset()])
				}
				for _, a := range f.setAside("/a") {
					found = append(found, f.valuesAside("/a/"+a.Name)...)
				}
				slices.Sort(found)
				if !slices.Equal(slices.Compact(found), sixRecords) {
					t.Fatalf("after a truncation to %d only %q are left", to, found)
				}
			}
		})
	}
}

// The broker crashes at each step of truncating a compacted log and saving the removed records. No
// record may be lost. The risk is that truncation deletes the producer snapshots, which are needed
// to tell compaction gaps from lost records.
func TestCrashWhileACompactedLogIsSetAsideLosesNoRecord(t *testing.T) {
	for _, to := range []int64{0, 2, 10} {
		atEveryStep(t, func(f *dirsFixture, arm func()) func(bool) {
			d := f.open()
			l := f.committed(d, "/a", 0)
			cfg := *l.Config()
			cfg.SegmentMs = -1 // Each append begins a segment at its own offset.
			l.SetConfig(&cfg)
			for _, offset := range []int64{2, 10, 20, 30} {
				b := logtest.Batch("v")
				binary.BigEndian.PutUint64(b, uint64(offset))
				binary.BigEndian.PutUint32(b[12:], 0) // the leader epoch
				_, err := l.AppendFetched(b, 0)
				f.must(err)
			}
			l.SetHighWatermark(31)
			f.close(d)
			d = f.open()
			arm()
			_ = d.Get("t", 0).TruncateAndKeep(to, "a test")
			return func(bool) {
				var found []string
				d := f.open()
				f.must(d.Restore(topicT, idOfT))
				if l := d.Get("t", 0); l != nil {
					found, _ = logtest.Values(l, l.StartOffset())
				}
				for _, a := range f.setAside("/a") {
					found = append(found, f.valuesAside("/a/"+a.Name)...)
				}
				slices.Sort(found)
				if len(slices.Compact(found)) != 4 {
					t.Fatalf("after a truncation to %d only %q are left", to, found)
				}
				f.close(d)
				if l := f.open().Get("t", 0); l != nil && vfs.Exists(f.disk, l.Dir()+"/gregor-setting-aside") {
					t.Fatal("the mark of the truncation outlasts a clean stop")
				}
			}
		})
	}
}

func TestRecordsBelowAForeignLogStartAreKept(t *testing.T) {
	f := newSteppedFixture(t)
	d := f.open()
	l := f.committed(d, "/a", 0, "a")
	f.copyTree("/a/t-0", "/old")
	put(t, l, "b", "c")
	l.SetHighWatermark(3)
	_, err := l.DeleteRecordsBefore(2)
	f.must(err)
	f.close(d)
	f.replace("/a/t-0", "/old")
	wantValues(t, f.open().Get("t", 0), "")
	if aside := f.setAside("/a"); len(aside) != 1 || aside[0].EndOffset != 1 {
		t.Errorf("set aside: %+v, want the restored record", aside)
	}
}

// The log is truncated to an offset inside its first batch. No batch remains, although the offset
// is above the first segment's base offset. The same can happen in a compacted log.
func TestAllSegmentsAreSetAsideIfTheLogStartsInsideItsFirstBatch(t *testing.T) {
	f := newSteppedFixture(t)
	l := f.committed(f.open(), "/a", 0)
	put(t, l, "a", "b")
	f.must(roll(l))
	put(t, l, "c", "d")
	f.must(roll(l))
	put(t, l, "e", "f")
	l.SetHighWatermark(6)
	start, err := l.DeleteRecordsBefore(1)
	f.must(err)
	f.must(l.TruncateAndKeep(start, "a test"))
	got := f.valuesAside("/a/" + f.setAside("/a")[0].Name)
	if want := "1:b 2:c 3:d 4:e 5:f"; !strings.HasSuffix(strings.Join(got, " "), want) {
		t.Errorf("set aside: %q, want %s", got, want)
	}
}
