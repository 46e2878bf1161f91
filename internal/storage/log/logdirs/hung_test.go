package logdirs

import (
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"
)

const testHangTimeout = 10 * time.Second

// watchedDirs opens the log directories /a and /b with the detection of hung disks enabled.
func watchedDirs(t *testing.T, hook func(vfs.Op, string) error) (*dirsFixture, *Dirs) {
	f := newDirsFixture(t)
	f.o.FS = &vfs.Fault{FS: f.disk, Hook: hook}
	f.o.HangTimeout = testHangTimeout
	return f, f.open()
}

// expiredLog creates a log with one record and retention.ms=1, so that retention can delete it.
func expiredLog(f *dirsFixture, d *Dirs, topic string) *log.Log {
	l := f.create(d, topic, 0)
	c := log.DefaultConfig()
	c.RetentionMs, c.FileDeleteDelayMs = 1, 0
	l.SetConfig(c)
	put(f.t, l, "old")
	l.SetHighWatermark(1)
	return l
}

func TestHungDiskHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var freezer vfs.Freezer
		f, d := watchedDirs(t, freezer.Hook)
		defer f.close(d)
		defer freezer.Thaw()
		sick, healthy := f.create(d, "sick", 0), expiredLog(f, d, "healthy")
		synctest.Wait()
		freezer.Freeze("/a")
		pass(31 * time.Second) // retention first runs after log.initial.task.delay.ms
		kit.ExpectProblems(t, d.ReportProblems, "log_dir_hung /a")
		if healthy.StartOffset() != 1 {
			t.Error("retention has not run on the healthy disk")
		}
		if b, _ := logio.ReadFile(f.disk, "/b/"+logfile.HighWatermarkCheckpointFile); !strings.Contains(string(b), "healthy 0 1") {
			t.Errorf("the checkpoint of the healthy disk is %q, want the high watermark 1", b)
		}
		if l := f.create(d, "new", 0); logDirOf(l) != "/b" {
			t.Errorf("a new log is in %s, want it on the healthy disk", l.Dir())
		}
		go func() { _, _ = d.Create("stuck", [16]byte{9}, 0, d.dirs[0].id, nil) }()
		synctest.Wait()
		if err := d.Delete(ident.TopicPartition{Topic: "healthy", Partition: 0}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		entries, _ := f.disk.ReadDir("/b")
		for _, e := range entries {
			if strings.HasPrefix(e.Name(), "healthy") {
				t.Errorf("%s was not removed", e.Name())
			}
		}

		freezer.Thaw()
		pass(testHangTimeout)
		kit.ExpectProblems(t, d.ReportProblems)
		put(t, sick, "new")
	})
}

func TestDiskHangsOnlyIfOneCallTakesTheWholeTimeout(t *testing.T) {
	for delay, wantHung := range map[time.Duration]bool{testHangTimeout * 8 / 10: false, testHangTimeout * 3 / 2: true} {
		synctest.Test(t, func(t *testing.T) {
			f, d := watchedDirs(t, func(_ vfs.Op, name string) error {
				if name == "/a/"+vfs.WatchdogFile {
					time.Sleep(delay)
				}
				return nil
			})
			pass(2 * testHangTimeout)
			for range 200 {
				pass(time.Second)
				if hung := len(d.Hung()) > 0; hung != wantHung {
					t.Errorf("with calls of %v the disk counts as hung: %v, want %v", delay, hung, wantHung)
					break
				}
			}
			if wantHung {
				_ = d.Close()
				pass(time.Minute)
			} else {
				f.close(d)
			}
		})
	}
}

func TestCloseLeavesAHungDiskBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var freezer vfs.Freezer
		defer freezer.Thaw()
		f, d := watchedDirs(t, freezer.Hook)
		put(t, f.create(d, "sick", 0), "a")
		put(t, f.create(d, "healthy", 0), "b")
		synctest.Wait()
		freezer.Freeze("/a")
		if err := d.Close(); err == nil || !strings.Contains(err.Error(), "/a") {
			t.Errorf("Close returned %v, want an error about /a", err)
		}
		if vfs.Exists(f.disk, "/a/"+logfile.CleanShutdownFile) || !vfs.Exists(f.disk, "/b/"+logfile.CleanShutdownFile) {
			t.Error("only /b must be marked as closed cleanly")
		}
	})
}

func TestDiskThatIsFullForAWhileIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var full atomic.Bool
		var out strings.Builder
		f := newDirsFixture(t)
		f.o.Paths = []string{"/a"}
		f.o.CheckpointInterval = time.Second
		f.o.Logger = slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelWarn}))
		f.o.FS = &vfs.Fault{FS: f.disk, Hook: func(op vfs.Op, _ string) error {
			if full.Load() && (op == vfs.OpWrite || op == vfs.OpCreate) {
				return syscall.ENOSPC
			}
			return nil
		}}
		d := f.open()
		logs := []*log.Log{expiredLog(f, d, "a"), expiredLog(f, d, "bb"), expiredLog(f, d, "ccc")}
		full.Store(true)
		for _, l := range logs {
			if _, err := appendLeader(l, logtest.BatchAt(0, "refused"), 0, log.Client); !errors.Is(err, log.ErrNoSpace) {
				t.Errorf("an append returned %v, want ErrNoSpace", err)
			}
			s, err := l.Read(0, 1, 1000, true)
			if err != nil || s.Len() == 0 {
				t.Errorf("a read returned %d bytes and %v, want the record", s.Len(), err)
			}
			s.Close()
		}
		pass(40 * time.Second)
		full.Store(false)
		for _, l := range logs {
			put(t, l, "accepted")
		}
		f.close(d)
		if strings.Count(out.String(), "\n") != 1 {
			t.Errorf("want one message, got\n%s", &out)
		}
	})
}
