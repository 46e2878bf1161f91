package logdirs

import (
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"
)

// A nearly full log directory refuses produced and replicated records, but accepts the broker's own
// writes, such as those of coordinators. Reads, retention and topic deletion still work. Once space
// is freed, all writes are accepted again.
func TestNearlyFullDiskAcceptsOnlyTheBrokersWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newDirsFixture(t)
		var out strings.Builder
		var reserve atomic.Int64
		reserve.Store(1000)
		f.o.Paths, f.o.Logger = []string{"/a"}, slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelInfo}))
		f.o.Reserve = reserve.Load
		d := f.open()
		synctest.Wait() // let the first free-space check finish before the disk limit is set
		l, own, followed := f.create(d, "t", 0), f.create(d, "__consumer_offsets", 0), f.create(d, "f", 0)
		gone := f.create(d, "gone", 0)
		add := func(l *log.Log) error {
			_, err := appendLeader(l, logtest.BatchAt(time.Now().UnixMilli(), "x"), 0, log.Client)
			return err
		}
		for _, l := range []*log.Log{l, own, gone} {
			if err := add(l); err != nil {
				t.Fatal(err)
			}
		}
		put(t, gone, strings.Repeat("y", 2000))
		f.disk.SetLimit(f.disk.Used() + 999)
		if err := add(l); err != nil {
			t.Fatal("nobody has looked yet:", err)
		}
		time.Sleep(2 * spaceInterval)
		err := add(l)
		if !errors.Is(err, log.ErrNoSpace) || !strings.Contains(err.Error(), "log.dirs.reserved.bytes") {
			t.Fatal(err)
		}
		if _, err := followed.AppendFollower(logtest.BatchAt(1, "x")); !errors.Is(err, log.ErrNoSpace) {
			t.Fatal(err)
		}
		if err := add(own); err != nil {
			t.Fatal("committed offsets use the reserve:", err)
		}
		if _, err := appendLeader(l, logtest.BatchAt(time.Now().UnixMilli(), "x"), 0, log.Coordinator); err != nil {
			t.Fatal("what this process makes uses the reserve:", err)
		}
		if s, err := l.Read(0, 2, 1000, true); err != nil || s.Len() == 0 {
			t.Fatal("reads go on:", err)
		}
		if err := d.Delete(ident.TopicPartition{Topic: "gone"}); err != nil {
			t.Fatal("topics can be deleted:", err)
		}
		time.Sleep(time.Hour) // wait until the deleted topic's files are removed
		if err := add(l); err != nil {
			t.Fatal("there is room again:", err)
		}
		if n := strings.Count(out.String(), "nearly full"); n != 1 || strings.Count(out.String(), "has space again") != 1 {
			t.Errorf("said %d times:\n%s", n, out.String())
		}
		reserve.Store(-1) // -1 chooses the reserve automatically: 1% of the disk
		time.Sleep(2 * spaceInterval)
		if err := add(l); err != nil {
			t.Fatal(err)
		}
		f.close(d)
	})
}

// The ballast is a file that reserves disk space for emergencies. It is created only if there is
// enough room. If another program fills the disk, the ballast is deleted, both at run time and at
// startup. It is recreated when there is room again.
func TestBallastIsFreedOnAFullDiskAndRecreated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newDirsFixture(t)
		f.o.Paths, f.o.Ballast = []string{"/a"}, 100_000
		f.o.Reserve = func() int64 { return 50_000 }
		has := func() bool { return vfs.Exists(f.disk, "/a/"+ballastFile) }
		look := func() { time.Sleep(2 * spaceInterval) }
		f.disk.SetLimit(200_000)
		d := f.open()
		look()
		if has() {
			t.Fatal("a ballast took half of what is free")
		}
		f.disk.SetLimit(1_000_000)
		look()
		if !has() || f.disk.Used() < 100_000 {
			t.Fatal("there is room for the ballast", f.disk.Used())
		}
		f.disk.SetLimit(f.disk.Used() + 10)
		look()
		if has() {
			t.Fatal("the disk is full, and the ballast is kept")
		}
		put(t, f.create(d, "__consumer_offsets", 0), "in its place")
		f.disk.SetLimit(1_000_000)
		look()
		f.close(d)
		f.disk.SetLimit(f.disk.Used())
		if !has() {
			t.Fatal("a ballast is for the next start, too")
		}
		d = f.open()
		if has() {
			t.Fatal("a start on a full disk keeps the ballast")
		}
		f.close(d)
	})
}

// With a small reserve, a batch may not fit although more than the reserve is free. Its producer
// must not wait for the usual interval of the retention either.
func TestRetentionRunsSoonAfterABatchDidNotFit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newDirsFixture(t)
		f.o.Paths, f.o.RetentionCheckInterval, f.o.InitialTaskDelay = []string{"/a"}, time.Hour, time.Hour
		f.o.Reserve = func() int64 { return 100 }
		d := f.open()
		l := f.create(d, "t", 0)
		add := func(bytes int) error {
			_, err := appendLeader(l, logtest.BatchAt(time.Now().UnixMilli(), strings.Repeat("x", bytes)), 0, log.Client)
			return err
		}
		kit.Must(t, add(9000))
		l.SetHighWatermark(1)
		synctest.Wait()
		f.disk.SetLimit(f.disk.Used() + 5000)
		c := log.DefaultConfig()
		c.RetentionMs = 1
		l.SetConfig(c)
		if err := add(8000); err == nil {
			t.Fatal("a batch of 8,000 bytes was stored in 5,000")
		}
		time.Sleep(2 * fullRetentionInterval)
		if got := l.StartOffset(); got != 1 {
			t.Errorf("got the start offset %d, want 1, because the first record has expired", got)
		}
		f.close(d)
	})
}
