package logdirs

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
)

func TestLogWithoutDamageLeavesTheListOfDamagedLogs(t *testing.T) {
	f := newDirsFixture(t)
	d := f.open()
	defer f.close(d)
	d.noteDamaged(f.create(d, "t", 0))
	if len(d.Damaged()) > 0 || len(d.damaged) > 0 {
		t.Error("a log without damage is listed")
	}
}

// The background scan of the logs reports corruption even if no consumer reads those records.
// Corruption does not take a log directory offline. Only read errors do.
func TestScrubFindsDamageThatNobodyReads(t *testing.T) {
	f := newDirsFixture(t)
	failing := ""
	fault := &vfs.Fault{FS: f.disk, Hook: func(op vfs.Op, name string) error {
		if failing != "" && op == vfs.OpRead && strings.HasPrefix(name, failing) {
			return syscall.EIO
		}
		return nil
	}}
	f.o.FS = fault
	told := make(chan Dir, 1)
	f.o.Offline = func(d Dir, err error) { told <- d }
	d := f.open()
	for p := range int32(4) {
		l := f.create(d, "t", p)
		for i := range 10 {
			put(t, l, fmt.Sprint("value ", i))
		}
	}
	f.close(d)
	d = f.open()
	a, b := d.Get("t", 0), d.Get("t", 1)
	f.close(d)
	logtest.Flip(t, f.disk, logfile.SegmentPath(a.Dir(), 0, logfile.LogSuffix), 200, 2)
	d = f.open()
	defer d.Close()
	d.scrub(t.Context(), func(int) error { return nil })
	if list := d.Damaged(); len(list) != 1 || list[0].Partition() != 0 {
		t.Fatalf("%d logs are damaged", len(list))
	}
	if got := d.Get("t", 0).Damages(); len(got) != 1 || got[0].Topic != "t" ||
		got[0].Partition != 0 || got[0].Offset > 3 || got[0].Position > 200 {
		t.Fatalf("%+v", got)
	}
	failing = logDirOf(b)
	d.scrub(t.Context(), func(int) error { return nil })
	if dir := <-told; dir.Path != failing {
		t.Fatal(dir.Path)
	}
	for p := range int32(4) {
		l := d.Get("t", p)
		b := logtest.BatchAt(time.Now().UnixMilli(), "more")
		_, err := appendLeader(l, b, 0, log.Client)
		if broken := logDirOf(l) == failing; broken != errors.Is(err, log.ErrDirOffline) || !broken && err != nil {
			t.Errorf("partition %d: %v", p, err)
		}
	}
}
