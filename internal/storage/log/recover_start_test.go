package log

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"
)

// Records that are deleted before they are flushed never reach the disk. So advancing the log start
// offset must not advance the recovery point.
func TestDeletingUnflushedRecordsDoesNotRaiseTheRecoveryPoint(t *testing.T) {
	for seed := range kit.Seeds(kit.Size(40, 200)) {
		f := newFixture(t)
		l := f.open()
		reopen := func(sameBoot bool) {
			f.opts.CleanShutdown, f.opts.SameBoot, f.opts.RecoveryPoint, f.opts.LogStartOffset =
				false, sameBoot, l.RecoveryPoint(), l.StartOffset()
			l = f.open()
		}
		f.append(l, logtest.Batch("flushed"))
		err := l.Flush(1)
		f.append(l, logtest.Batch("not flushed"))
		if seed%2 == 0 {
			err = errors.Join(err, l.Roll())
		}
		l.SetHighWatermark(2)
		_, errStart := l.DeleteRecordsBefore(2)
		_, errDelete := l.DeleteOldSegments(context.Background())
		reopen(true)
		if seed%4 < 2 {
			f.append(l, logtest.Batch("kept"))
			err = errors.Join(err, l.Flush(3))
		}
		if err := errors.Join(err, errStart, errDelete); err != nil {
			t.Fatal(err)
		}
		want := l.EndOffset()
		f.fs = f.fs.(*vfstest.Mem).Crash(rand.New(rand.NewPCG(seed, 1)))
		f.opts.FS = f.fs
		reopen(false)
		if l.EndOffset() != want {
			t.Fatalf("seed %d: the log ends at %d, want %d", seed, l.EndOffset(), want)
		}
	}
}

// The leader epochs are saved before the log start offset, so a crash can bring back records whose
// epochs are gone. A replica could then not tell whose records it has.
func TestRecordsThatComeBackAfterACrashHaveTheirEpoch(t *testing.T) {
	for _, hasRolled := range []bool{false, true} {
		f := newFixture(t)
		l := f.open()
		kit.MustGet(l.AppendLeader(logtest.Batch("a", "b"), 4, Client))
		if hasRolled {
			kit.Must(t, l.Roll())
		}
		kit.Must(t, l.Flush(2))
		l.SetHighWatermark(2)
		kit.MustGet(l.DeleteRecordsBefore(2))
		l.Maintenance().Abandon()
		f.opts.RecoveryPoint = 2
		l = f.open()
		if l.StartOffset() != 0 || l.EpochForOffset(1) != 4 {
			t.Errorf("rolled: %t: the log starts at %d, and has the epochs %v", hasRolled, l.StartOffset(), l.Epochs())
		}
	}
}

func TestDamageInDeletedRecordsThatComeBackLeavesTheLogOnline(t *testing.T) {
	for name, damage := range map[string]func(t *testing.T, fs vfs.FS, segment string){
		"a flipped byte": func(t *testing.T, fs vfs.FS, segment string) {
			logtest.FlipByte(t, fs, segment, 66)
		},
		"an old format": func(t *testing.T, fs vfs.FS, segment string) {
			kit.Must(t, vfs.WriteFile(fs, segment, oldMessage(), vfs.Synced))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			l := f.open()
			kit.MustGet(l.AppendLeader(logtest.Batch("a", "b"), 4, Client))
			kit.Must(t, l.Roll())
			kit.Must(t, l.Flush(2))
			l.SetHighWatermark(2)
			kit.MustGet(l.DeleteRecordsBefore(2))
			l.Maintenance().Abandon()
			damage(t, l.fs, logfile.SegmentPath(l.dir, 0, logfile.LogSuffix))
			f.opts.RecoveryPoint = 2
			l = f.open()
			kit.MustGet(l.AppendLeader(logtest.Batch("c"), 5, Client))
			if l.EndOffset() != 3 {
				t.Errorf("the log ends at %d, want 3", l.EndOffset())
			}
		})
	}
}

func TestDeletedRecordsThatComeBackAfterAnOldFormatKeepTheirEpochs(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	for _, epoch := range []int32{3, 4} {
		kit.MustGet(l.AppendLeader(logtest.Batch("a"), epoch, Client))
		kit.Must(t, l.Roll())
	}
	kit.Must(t, l.Flush(2))
	l.SetHighWatermark(2)
	kit.MustGet(l.DeleteRecordsBefore(2))
	l.Maintenance().Abandon()
	kit.Must(t, vfs.WriteFile(l.fs, logfile.SegmentPath(l.dir, 0, logfile.LogSuffix), oldMessage(), vfs.Synced))
	f.opts.RecoveryPoint = 2
	l = f.open()
	if want := []logfile.EpochStart{{Epoch: 4, Start: 1}}; !slices.Equal(l.Epochs(), want) {
		t.Errorf("the epochs are %v, want %v", l.Epochs(), want)
	}
}

// Without epochs, a replica cannot tell whose records it has. It would also save an empty
// leader-epoch-checkpoint, and the next start would then fail at the damaged batch.
func TestDeletedRecordsThatComeBackDamagedKeepTheirEpochs(t *testing.T) {
	const inLength, inEpoch, inRecords = 8, 12, 66
	for name, c := range map[string]struct {
		segment int64
		flip    []int64
		want    []logfile.EpochStart
	}{
		"the first records":  {0, []int64{inRecords}, []logfile.EpochStart{{Epoch: 3, Start: 0}, {Epoch: 4, Start: 2}}},
		"the last records":   {2, []int64{inRecords}, []logfile.EpochStart{{Epoch: 3, Start: 0}, {Epoch: 4, Start: 2}}},
		"the first header":   {0, []int64{inLength}, []logfile.EpochStart{{Epoch: 4, Start: 2}}},
		"the last epoch too": {2, []int64{inEpoch + 1, inRecords}, []logfile.EpochStart{{Epoch: 3, Start: 0}}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			l := f.open()
			for _, epoch := range []int32{3, 4} {
				kit.MustGet(l.AppendLeader(logtest.Batch("a", "b"), epoch, Client))
				kit.Must(t, l.Roll())
			}
			kit.Must(t, l.Flush(4))
			l.SetHighWatermark(4)
			kit.MustGet(l.DeleteRecordsBefore(4))
			l.Maintenance().Abandon()
			for _, position := range c.flip {
				logtest.FlipByte(t, l.fs, logfile.SegmentPath(l.dir, c.segment, logfile.LogSuffix), position)
			}
			f.opts.RecoveryPoint = 4
			for start := 1; start <= 2; start++ {
				l = f.open()
				if !slices.Equal(l.Epochs(), c.want) {
					t.Errorf("after start %d the epochs are %v, want %v", start, l.Epochs(), c.want)
				}
				l.Maintenance().Abandon()
			}
		})
	}
}

func TestALogWhoseEpochsAreLostWithItsHeadersStaysOffline(t *testing.T) {
	f := newFixture(t)
	l := f.open()
	kit.MustGet(l.AppendLeader(logtest.Batch("a", "b"), 4, Client))
	kit.Must(t, l.Roll())
	kit.Must(t, l.Flush(2))
	l.SetHighWatermark(2)
	kit.MustGet(l.DeleteRecordsBefore(2))
	l.Maintenance().Abandon()
	const inLength = 8
	logtest.FlipByte(t, l.fs, logfile.SegmentPath(l.dir, 0, logfile.LogSuffix), inLength)
	f.opts.RecoveryPoint = 2
	_, err := Open(f.opts)
	logtest.ExpectError(t, err, ErrCorrupt)
}
