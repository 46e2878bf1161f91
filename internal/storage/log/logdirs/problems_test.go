package logdirs

import (
	"fmt"
	"log/slog"
	"math"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"
	"gregor/test/kit/problems"
)

// troubledDirs is a fixture with log directories on a disk that can be made to fail. The directory
// /a contains partition t-0. It runs on a fake clock.
type troubledDirs struct {
	*dirsFixture
	d       *Dirs
	config  *log.Config
	logged  kit.Buffer
	hook    atomic.Pointer[func(vfs.Op, string) error]
	cleaner atomic.Pointer[CleanerConfig]
}

func withTroubledDirs(t *testing.T, prepare func(*troubledDirs), test func(*troubledDirs)) {
	synctest.Test(t, func(t *testing.T) {
		x := &troubledDirs{dirsFixture: newDirsFixture(t), config: log.DefaultConfig()}
		x.o.Logger = slog.New(slog.NewTextHandler(&x.logged, nil))
		x.o.RetentionCheckInterval = 10 * time.Second
		x.o.FS = &vfs.Fault{FS: x.disk, Hook: func(op vfs.Op, name string) error {
			if hook := x.hook.Load(); hook != nil {
				return (*hook)(op, name)
			}
			return nil
		}}
		x.cleaner.Store(new(DefaultCleanerConfig()))
		x.o.Cleaner = func() CleanerConfig { return *x.cleaner.Load() }
		if prepare != nil {
			prepare(x)
		}
		x.d = x.open()
		defer func() { _ = x.d.Close() }()
		_, err := x.d.Create("t", idOfT, 0, dirID(x.d, "/a"), x.config)
		x.must(err)
		test(x)
	})
}

func (x *troubledDirs) log() *log.Log { return x.d.Get("t", 0) }

// addSegment appends ten batches with the same key, commits them, and seals their segment.
func (x *troubledDirs) addSegment(l *log.Log, timestamp time.Time) {
	x.t.Helper()
	for range 10 {
		b := record.NewBuilder(record.BuilderOptions{})
		b.Append(timestamp.UnixMilli(), []byte("key"), []byte("value"))
		_, err := appendLeader(l, b.Build(), 0, log.Coordinator)
		x.must(err)
	}
	l.SetHighWatermark(l.EndOffset())
	x.must(roll(l))
}

// restart closes and reopens the log directories. In between, it calls the given function, if not
// nil.
func (x *troubledDirs) restart(meanwhile func()) {
	x.t.Helper()
	x.close(x.d)
	if meanwhile != nil {
		meanwhile()
	}
	x.d = x.open()
	for l := range x.d.All() {
		l.SetConfig(x.config)
	}
}

// flipFirstSegment corrupts the batch at offset 2 by flipping a bit. A second call undoes the
// damage.
func (x *troubledDirs) flipFirstSegment() {
	logtest.Flip(x.t, x.disk, logfile.SegmentPath("/a/t-0", 0, logfile.LogSuffix), 220, 1)
}

// firstSegment returns the raw batches at offsets 2 to 9, for use as another replica's intact copy.
func (x *troubledDirs) firstSegment() []byte {
	x.t.Helper()
	s, err := x.log().Read(2, 10, 1<<20, true)
	x.must(err)
	defer s.Close()
	b, err := s.Bytes()
	x.must(err)
	return b
}

// fail makes an operation return errno for all paths that contain the given substring. Calling the
// returned function ends the fault.
func (x *troubledDirs) fail(op vfs.Op, part string, errno syscall.Errno) (heal func()) {
	x.hook.Store(new(func(o vfs.Op, name string) error {
		if o == op && strings.Contains(name, part) {
			return errno
		}
		return nil
	}))
	return func() { x.hook.Store(nil) }
}

func (x *troubledDirs) want(want ...string) {
	x.t.Helper()
	synctest.Wait()
	problems.Want(x.t, x.d.ReportProblems, want...)
}

func TestDamageIsAProblemUntilItsCauseEnds(t *testing.T) {
	ends := map[string]func(x *troubledDirs, intact []byte){
		"repair": func(x *troubledDirs, intact []byte) {
			_, err := x.log().Repair(x.log().Damages()[0], intact)
			x.must(err)
			if got := x.d.DamageStats(); got != (DamageStats{RepairedRanges: 1}) {
				x.t.Errorf("the figures after the repair are %+v", got)
			}
		},
		"a backup":   func(x *troubledDirs, _ []byte) { x.restart(x.flipFirstSegment) },
		"truncation": func(x *troubledDirs, _ []byte) { x.must(x.log().TruncateFullyAndStartAt(0)) },
		"deletion":   func(x *troubledDirs, _ []byte) { x.must(x.d.Delete(topicT)) },
		"deleted records": func(x *troubledDirs, _ []byte) {
			_, err := x.log().DeleteRecordsBefore(3)
			x.must(err)
		},
		"retention": func(*troubledDirs, []byte) { pass(2 * time.Minute) },
	}
	for name, end := range ends {
		t.Run(name, func(t *testing.T) {
			withTroubledDirs(t, func(x *troubledDirs) { x.config.RetentionMs = 60_000 }, func(x *troubledDirs) {
				x.addSegment(x.log(), time.Now())
				x.addSegment(x.log(), time.Now())
				intact := x.firstSegment()
				x.restart(x.flipFirstSegment)
				x.want()
				_, err := logtest.Values(x.log(), 0)
				logtest.ExpectError(x.t, err, log.ErrDamaged)
				x.want("damaged_records t-0: offsets 2 to 2")
				for range 2 {
					x.restart(nil)
					// The damage must be reported right after the restart, before the segment is
					// read again.
					problems.Want(x.t, x.d.ReportProblems, "damaged_records t-0")
					x.want("damaged_records t-0: offsets 2 to 2")
				}
				if got := x.d.DamageStats(); got.Ranges != 1 || got.Bytes == 0 || len(x.d.Damaged()) != 1 {
					x.t.Errorf("the figures are %+v, and %d logs wait for a repair", got, len(x.d.Damaged()))
				}
				end(x, intact)
				x.want()
				if len(x.d.Damaged()) == 0 && vfs.Exists(x.disk, "/a/t-0/"+logfile.DamagedFile) {
					x.t.Error("the file of damaged segments is still there")
				}
				x.restart(nil)
				x.want()
			})
		})
	}
}

func TestFileOfDamagedSegmentsIsOnlyAHint(t *testing.T) {
	for _, text := range []string{"", "0\n10\n", "5\n-3\n99999999999999999999999\n\x00"} {
		withTroubledDirs(t, nil, func(x *troubledDirs) {
			x.addSegment(x.log(), time.Now())
			x.restart(func() { x.must(vfs.WriteFile(x.disk, "/a/t-0/"+logfile.DamagedFile, []byte(text), vfs.Unsynced)) })
			x.want()
			if got, err := logtest.Values(x.log(), 0); len(got) != 10 || err != nil || vfs.Exists(x.disk, "/a/t-0/"+logfile.DamagedFile) {
				x.t.Errorf("with %q the log has %d records, %v; want 10, and the file removed", text, len(got), err)
			}
		})
	}
}

func TestLogThatDamageKeepsClosedIsAProblem(t *testing.T) {
	withTroubledDirs(t, nil, func(x *troubledDirs) {
		x.addSegment(x.log(), time.Now())
		x.restart(func() {
			x.flipFirstSegment()
			x.must(x.disk.Remove("/a/" + logfile.CleanShutdownFile))
			x.must(x.disk.Remove("/a/" + logfile.RecoveryPointCheckpointFile))
		})
		x.want("damaged_records t-0: is damaged from position")
		x.must(x.d.Delete(topicT))
		x.want()
	})
}

func compacting(x *troubledDirs) {
	x.config.CleanupCompact = true
	x.config.CleanupDelete = false
}

func TestCompactionGoesOnAfterTheDamageThatItFoundIsRepaired(t *testing.T) {
	withTroubledDirs(t, compacting, func(x *troubledDirs) {
		x.addSegment(x.log(), time.Now())
		intact := x.firstSegment()
		x.restart(x.flipFirstSegment)
		pass(5 * time.Minute)
		x.want("compaction_failed t-0: corrupt", "damaged_records t-0")
		stats := x.d.CleanerStats()
		if u := stats.Uncleanable[0]; stats.Failures != 1 || u.Logs != 1 || u.Bytes != x.log().Size() {
			x.t.Errorf("the figures are %+v, want one failure of one log with all its bytes", stats)
		}
		_, err := x.log().Repair(x.log().Damages()[0], intact)
		x.must(err)
		pass(time.Minute)
		x.want()
		stats = x.d.CleanerStats()
		if stats.Compactions != 1 || stats.RemovedBytes != stats.ReadBytes-x.log().Size() ||
			stats.LastKeptRatio != 0.1 || stats.Uncleanable[0].Logs != 0 {
			x.t.Errorf("the figures are %+v, want one compaction that kept a tenth", stats)
		}
	})
}

func TestCompactionGoesOnWithALargerMap(t *testing.T) {
	withTroubledDirs(t, compacting, func(x *troubledDirs) {
		small := DefaultCleanerConfig()
		small.DedupeBytes = 100
		x.cleaner.Store(&small)
		b := record.NewBuilder(record.BuilderOptions{})
		for i := range 1000 {
			b.Append(time.Now().UnixMilli(), fmt.Append(nil, i), nil)
		}
		_, err := appendLeader(x.log(), b.Build(), 0, log.Client)
		x.must(err)
		x.addSegment(x.log(), time.Now())
		pass(time.Minute)
		x.want("compaction_failed t-0: log.cleaner.dedupe.buffer.size")
		x.cleaner.Store(new(DefaultCleanerConfig()))
		pass(time.Minute)
		x.want()
	})
}

func TestFailuresOfBackgroundWorkAreProblemsWhileTheyLast(t *testing.T) {
	cases := map[string]struct {
		prepare func(*troubledDirs)
		cause   func(*troubledDirs) (heal func())
	}{
		"compaction_failed t-0: too many open files": {compacting, func(x *troubledDirs) func() {
			return x.fail(vfs.OpCreate, logfile.CleanedSuffix, syscall.EMFILE)
		}},
		"retention_failed t-0: too many open files": {nil, func(x *troubledDirs) func() {
			x.restart(nil)
			return x.fail(vfs.OpOpen, logfile.IndexSuffix, syscall.EMFILE)
		}},
		"file_operation_failed /a: too many open files": {nil, func(x *troubledDirs) func() {
			return x.fail(vfs.OpCreate, logfile.HighWatermarkCheckpointFile, syscall.EMFILE)
		}},
		"disk_full /a: no space": {nil, func(x *troubledDirs) func() {
			return x.fail(vfs.OpCreate, logfile.HighWatermarkCheckpointFile, syscall.ENOSPC)
		}},
	}
	for want, c := range cases {
		t.Run(want, func(t *testing.T) {
			withTroubledDirs(t, c.prepare, func(x *troubledDirs) {
				x.addSegment(x.log(), time.Now())
				heal := c.cause(x)
				pass(3 * time.Minute)
				x.want(want)
				heal()
				pass(3 * time.Minute)
				x.want()
			})
		})
	}
}

func TestDirectoryThatCannotBeRemovedIsAProblem(t *testing.T) {
	withTroubledDirs(t, nil, func(x *troubledDirs) {
		x.must(x.d.Delete(topicT))
		names, err := x.disk.ReadDir("/a")
		x.must(err)
		left := filepath.Join("/a", names[len(names)-1].Name())
		heal := x.fail(vfs.OpRemove, logfile.DeleteDirSuffix, syscall.EACCES)
		pass(5 * time.Minute)
		x.want("file_operation_failed " + left + ": permission denied")
		if n := strings.Count(x.logged.String(), "cannot remove"); n != 1 {
			x.t.Errorf("%d warnings, want one", n)
		}
		heal()
		pass(time.Minute)
		x.want()
	})
}

func TestFullAndFailedDisksAreProblems(t *testing.T) {
	var reserve atomic.Int64
	withTroubledDirs(t, func(x *troubledDirs) { x.o.Reserve = reserve.Load }, func(x *troubledDirs) {
		x.disk.SetLimit(1 << 30)
		reserve.Store(1 << 31)
		pass(time.Second)
		x.want("disk_full /a: log.dirs.reserved.bytes", "disk_full /b")
		reserve.Store(0)
		pass(time.Second)
		x.want()
		x.must(x.disk.RemoveAll("/b"))
		pass(10 * time.Second)
		x.want("log_dir_offline /b: meta.properties")
	})
}

func TestRemovedSegmentsAreAProblem(t *testing.T) {
	f := stoppedWithFourSegments(t)
	names, err := f.disk.ReadDir("/a/t-0")
	f.must(err)
	f.must(f.disk.Remove("/a/t-0/" + strings.TrimSuffix(names[0].Name(), logfile.IndexSuffix) + logfile.LogSuffix))
	d := f.open()
	defer f.close(d)
	problems.Want(t, d.ReportProblems, "replica_lost t-0: segments were removed")
	f.must(d.Get("t", 0).ForgetHole())
	problems.Want(t, d.ReportProblems)
}

func TestTimestampInTheFutureIsAProblem(t *testing.T) {
	const day = 24 * time.Hour
	cases := map[string]struct {
		change func(*log.Config)
		ahead  time.Duration
		want   []string
	}{
		"blocks retention": {
			func(*log.Config) {}, 365 * day, []string{"future_timestamp t-0: retention waits for the segment with the offsets 0 to 9"},
		},
		"blocks a short one":    {func(c *log.Config) { c.RetentionMs = 1000 }, 30 * time.Minute, []string{"future_timestamp t-0"}},
		"hardly delays a week":  {func(*log.Config) {}, 30 * time.Minute, nil},
		"is of a clock":         {func(c *log.Config) { c.RetentionMs = 1000 }, 50 * time.Second, nil},
		"is without retention":  {func(c *log.Config) { c.RetentionMs = -1 }, 365 * day, nil},
		"is the largest of all": {func(c *log.Config) { c.RetentionMs = math.MaxInt64 }, math.MaxInt64, []string{"future_timestamp t-0"}},
		"lets compaction go on": {func(c *log.Config) { c.CleanupDelete, c.CleanupCompact = false, true }, 365 * day, nil},
		"blocks compaction, too": {func(c *log.Config) {
			c.CleanupDelete, c.CleanupCompact, c.MinCompactionLagMs = false, true, 1
		}, day, []string{"future_timestamp t-0: compaction waits"}},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			withTroubledDirs(t, func(x *troubledDirs) { c.change(x.config) }, func(x *troubledDirs) {
				x.addSegment(x.log(), time.Now().Add(c.ahead))
				x.addSegment(x.log(), time.Now())
				pass(time.Minute)
				x.want(c.want...)
				if n := strings.Count(x.logged.String(), "in the future"); n != len(c.want) {
					x.t.Errorf("%d warnings, want %d", n, len(c.want))
				}
				x.o.RetentionCheckInterval = time.Hour
				x.restart(nil)
				pass(30 * time.Second)
				x.want(c.want...)
				_, err := x.log().DeleteRecordsBefore(10)
				x.must(err)
				x.want()
			})
		})
	}
}

// scrubbing enables the background checksum scan of the logs, with an interval of one minute. The
// test can change the scan's byte rate while it runs.
func scrubbing(rate *atomic.Int64) func(*troubledDirs) {
	return func(x *troubledDirs) {
		x.config.RetentionMs = -1 // so that only the background checksum scan reads the log
		x.o.Scrub = func() (int64, time.Duration) { return rate.Load(), time.Minute }
	}
}

func TestScrubIsOverdueWhileItIsTooSlow(t *testing.T) {
	var rate atomic.Int64
	withTroubledDirs(t, scrubbing(&rate), func(x *troubledDirs) {
		x.addSegment(x.log(), time.Now())
		pass(5 * time.Minute)
		x.want() // no problem is reported, because a rate of 0 disables scrubbing
		rate.Store(1)
		pass(2 * time.Minute)
		x.want()
		pass(time.Minute)
		x.want("scrub_overdue: of 760 bytes, at most 1 a second")
		x.restart(nil)
		pass(scrubGrace)
		x.want("scrub_overdue")

		pass(2 * time.Minute)
		read := x.d.ScrubStats().Bytes
		rate.Store(0)
		x.want()
		pass(time.Minute)
		if got := x.d.ScrubStats(); got.Bytes > read+76 || got.Passes != 0 || got.Age != 0 {
			x.t.Errorf("a scrub that was turned off after %d bytes has the figures %+v", read, got)
		}
		rate.Store(1 << 20)
		pass(270 * time.Second)
		x.want()
		if got := x.d.ScrubStats(); got.Passes != 5 || got.Progress != 1 || got.Age > time.Minute {
			x.t.Errorf("after five intervals the figures are %+v", got)
		}
	})
}

func TestScrubGetsToTheLastLogOfABrokerThatRestartsOften(t *testing.T) {
	var rate atomic.Int64
	rate.Store(38) // bytes per second, so that verifying one segment takes 20 s
	withTroubledDirs(t, scrubbing(&rate), func(x *troubledDirs) {
		last, err := x.d.Create("u", idOfT, 0, dirID(x.d, "/b"), x.config)
		x.must(err)
		for range 4 {
			x.addSegment(x.log(), time.Now())
			x.addSegment(last, time.Now())
		}
		logtest.Flip(x.t, x.disk, logfile.SegmentPath(last.Dir(), 30, logfile.LogSuffix), 220, 1)
		for range 4 {
			x.restart(nil)
			pass(scrubDelay + 45*time.Second)
		}
		if got := x.d.Get("u", 0).Maintenance().Status(); len(got.Damage) == 0 && !got.HasSuspects {
			x.t.Error("the damage in the last segment of the last log is not found")
		}
	})
}

func TestScrubThatCannotReadALogIsOverdue(t *testing.T) {
	var rate atomic.Int64
	rate.Store(1 << 20)
	withTroubledDirs(t, scrubbing(&rate), func(x *troubledDirs) {
		x.addSegment(x.log(), time.Now())
		heal := x.fail(vfs.OpRead, logfile.LogSuffix, syscall.ENOMEM)
		pass(3 * time.Minute)
		x.want("scrub_overdue")
		heal()
		pass(90 * time.Second)
		x.want()
	})
}

func TestScrubIsNotOverdueBecauseTheNodeWasDown(t *testing.T) {
	var rate atomic.Int64
	rate.Store(1 << 20)
	withTroubledDirs(t, scrubbing(&rate), func(x *troubledDirs) {
		x.addSegment(x.log(), time.Now())
		pass(2 * time.Minute)
		x.restart(func() { pass(time.Hour) })
		pass(scrubGrace)
		x.want()
	})
}
