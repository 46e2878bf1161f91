package logdirs

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
)

// An operator removes, truncates or rolls back files while the broker is stopped. The next startup
// must treat the shutdown as unclean, and must assume that the logs may have lost records. Harmless
// changes, such as reordering log.dirs, must not have that effect.
func TestChangedFilesMakeTheLastRunUnclean(t *testing.T) {
	first := logfile.SegmentPath("/a/t-0", 0, logfile.LogSuffix)
	for name, c := range map[string]struct {
		mistake func(f *dirsFixture)
		open    OpenOptions
		clean   bool // whether a clean shutdown must still count as clean after the mistake
		intact  bool
	}{
		"none":               {mistake: func(*dirsFixture) {}, clean: true, intact: true},
		"reordered log.dirs": {mistake: func(f *dirsFixture) { f.o.Paths = []string{"/b", "/a"} }, clean: true, intact: true},
		"reboot":             {mistake: (*dirsFixture).powerFails, clean: true},
		"copied directory": {mistake: func(f *dirsFixture) {
			f.copyTree("/b", "/copy")
			f.replace("/b", "/copy")
		}, clean: true},
		"dropped directory":  {mistake: func(f *dirsFixture) { f.o.Paths = []string{"/a"} }, open: OpenOptions{DirMissing: true}},
		"the caller says so": {mistake: func(*dirsFixture) {}, open: OpenOptions{Unclean: true}},
		"older directory":    {mistake: func(f *dirsFixture) { f.replace("/a", "/old") }},
		"empty directory":    {mistake: func(f *dirsFixture) { f.must(f.disk.RemoveAll("/b")) }},
		"removed partition":  {mistake: func(f *dirsFixture) { f.must(f.disk.RemoveAll("/a/t-0")) }},
		"older partition":    {mistake: func(f *dirsFixture) { f.replace("/a/t-0", "/old/t-0") }},
		"removed segment":    {mistake: func(f *dirsFixture) { f.must(f.disk.Remove(first)) }},
		"shortened segment":  {mistake: func(f *dirsFixture) { f.must(logio.CutFile(f.disk, first, int64(len(logtest.Batch("a"))))) }},
		"rm * without the dots": {mistake: func(f *dirsFixture) {
			for _, name := range []string{
				logfile.RecoveryPointCheckpointFile, logfile.HighWatermarkCheckpointFile, logfile.LogStartCheckpointFile,
			} {
				f.must(f.disk.Remove("/b/" + name))
			}
		}},
	} {
		for _, killed := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				f := newSteppedFixture(t)
				d := f.open()
				d.SetBrokerEpoch(3)
				f.committed(d, "/a", 0, "a")
				f.close(d)
				f.copyTree("/a", "/old")
				d = f.open()
				d.SetBrokerEpoch(5)
				_, err := appendLeader(d.Get("t", 0), logtest.Batch("b"), 0, log.Coordinator)
				f.must(err)
				d.Get("t", 0).SetHighWatermark(2)
				if killed {
					f.must(d.Checkpoint())
					f.disk.Kill()
				} else {
					f.close(d)
				}
				c.mistake(f)
				locked, err := Lock(f.o)
				f.must(err)
				d, err = locked.Open(c.open)
				f.must(err)
				wantEpoch, wantSince := int64(-1), int64(-1)
				if c.clean && !killed {
					wantEpoch = 5
				}
				if c.intact {
					wantSince = 3
				}
				if d.PreviousBrokerEpoch() != wantEpoch || d.IntactSince() != wantSince {
					t.Errorf("killed %v: clean with epoch %d and intact since %d, want %d and %d",
						killed, d.PreviousBrokerEpoch(), d.IntactSince(), wantEpoch, wantSince)
				}
			})
		}
	}
}

func TestSecondRestartDoesNotHideALoss(t *testing.T) {
	f := newSteppedFixture(t)
	d := f.open()
	d.SetBrokerEpoch(3)
	put(t, f.create(d, "t", 0), "a")
	f.disk.Kill()
	f.must(logio.CutFile(f.disk, logfile.SegmentPath("/a/t-0", 0, logfile.LogSuffix), 20))

	// This startup truncates the torn write, and crashes immediately afterwards.
	fault := &vfs.Fault{FS: f.disk}
	dead := false
	fault.Hook = func(op vfs.Op, _ string) error {
		if dead {
			return syscall.ENOMEM
		}
		dead = op == vfs.OpTruncate
		return nil
	}
	o := f.o
	o.FS, o.Paths = fault, []string{"/b", "/a"}
	_, _ = Open(o) // whether it fails does not matter
	f.disk.Kill()
	for _, epoch := range []int64{-1, 8} { // -1: the broker is killed before it has registered
		d = f.open()
		if d.IntactSince() != -1 {
			t.Fatalf("intact since %d after a torn write, want -1", d.IntactSince())
		}
		d.SetBrokerEpoch(epoch)
		f.disk.Kill()
	}
	if got := f.open().IntactSince(); got != 8 {
		t.Errorf("intact since %d, want 8, the first registration after the loss", got)
	}
}

// After a kill, a partition's directory is replaced with an older copy. The next startup must
// notice the possible loss, even though the checkpoints are too old to reveal it.
func TestOlderPartitionAfterAKillIsNotIntact(t *testing.T) {
	f := newSteppedFixture(t)
	d := f.open()
	d.SetBrokerEpoch(3)
	l := f.committed(d, "/a", 0, "a")
	f.copyTree("/a/t-0", "/old")
	put(t, l, "b")
	f.disk.Kill()
	f.replace("/a/t-0", "/old")
	if got := f.open().IntactSince(); got != -1 {
		t.Errorf("intact since %d, want -1", got)
	}
}

func TestStopIsNotCleanWithoutTheFirstSegment(t *testing.T) {
	f := newSteppedFixture(t)
	d := f.open()
	d.SetBrokerEpoch(3)
	threeSegments(f, d).SetHighWatermark(6)
	f.close(d)
	f.must(f.disk.Remove(logfile.SegmentPath("/a/t-0", 0, logfile.LogSuffix)))
	d = f.open()
	if d.PreviousBrokerEpoch() != -1 || d.IntactSince() != -1 {
		t.Errorf("clean with epoch %d and intact since %d, want -1 and -1", d.PreviousBrokerEpoch(), d.IntactSince())
	}
	d.SetBrokerEpoch(4)
	l := d.Get("t", 0)
	f.must(l.ForgetHole())
	_, err := l.DeleteRecordsBefore(4)
	f.must(err)
	l.SetConfig(log.DefaultConfig())
	if n, err := l.DeleteOldSegments(context.Background()); n != 1 {
		t.Fatalf("retention has deleted %d segments, %v; want 1", n, err)
	}
	f.close(d)
	if got := f.open().PreviousBrokerEpoch(); got != 4 {
		t.Errorf("after retention the stop has the epoch %d, want 4", got)
	}
}

func TestOwnChangesLeaveTheStopClean(t *testing.T) {
	f := newSteppedFixture(t)
	d := f.open()
	d.SetBrokerEpoch(3)
	l := f.committed(d, "/a", 0, "a", "b")
	put(t, f.create(d, "deleted", 0), "x")
	put(t, f.create(d, "stray", 0), "x")
	f.must(d.Checkpoint())
	f.must(d.Delete(ident.TopicPartition{Topic: "deleted", Partition: 0}))
	f.must(d.MarkStray("stray", 0))
	future, err := d.CreateFuture("t", 0, dirID(d, "/b"))
	f.must(err)
	f.must(copyAll(l, future))
	f.close(d)
	d = f.open()
	if d.PreviousBrokerEpoch() != 3 || d.IntactSince() != 3 {
		t.Fatalf("during a move: clean with epoch %d and intact since %d, want 3 and 3", d.PreviousBrokerEpoch(), d.IntactSince())
	}
	_, err = d.Promote("t", 0)
	f.must(err)
	f.disk.Kill()
	d = f.open()
	if d.IntactSince() != 3 || len(d.NotOpen()) > 0 {
		t.Errorf("after a move: intact since %d with %v not open, want 3 and none", d.IntactSince(), d.NotOpen())
	}
}

func TestCopyOnARealDiskIsNotIntact(t *testing.T) {
	f := newSteppedFixture(t)
	dir := filepath.Join(t.TempDir(), "data")
	f.o.FS, f.o.Paths = vfs.OS{}, []string{dir}
	d := f.open()
	d.SetBrokerEpoch(3)
	put(t, f.create(d, "t", 0), "a")
	f.close(d)
	want := int64(-1) // only on Linux can the broker prove that its logs are intact
	if runtime.GOOS == "linux" {
		want = 3
	}
	d = f.open()
	if d.IntactSince() != want {
		t.Errorf("intact since %d, want %d", d.IntactSince(), want)
	}
	f.close(d)
	f.must(os.Rename(dir, dir+".old"))
	f.must(os.CopyFS(dir, os.DirFS(dir+".old")))
	d = f.open()
	defer f.close(d)
	if d.IntactSince() != -1 {
		t.Errorf("a copy is intact since %d, want -1", d.IntactSince())
	}
}

// A power failure can lose a log's partition.metadata file, which the broker then writes again. The
// new file must not make the next startup conclude that the log was restored from a backup.
func TestLogThatGetsItsTopicIDAgainStaysIntact(t *testing.T) {
	f := newSteppedFixture(t)
	d := f.open()
	f.committed(d, "/a", 0, "a")
	f.close(d)
	f.must(f.disk.Remove("/a/t-0/" + logfile.PartitionMetadataFile))
	d = f.open()
	d.SetBrokerEpoch(5)
	f.must(d.Get("t", 0).AssignTopicID(idOfT))
	f.disk.Kill()
	if got := f.open().IntactSince(); got != 5 {
		t.Errorf("intact since %d, want 5", got)
	}
}
