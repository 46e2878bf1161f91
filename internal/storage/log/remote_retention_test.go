package log_test

import (
	"errors"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/vfs"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
)

func TestLocalRetentionDeletesOnlyWhatIsCopied(t *testing.T) {
	n := newTieredNode(t).fill()
	n.l.SetConfig(tieredConfig(func(cfg *log.Config) { cfg.RetentionBytes = 1 }))
	n.retain()
	n.wantStarts(0, 0)

	n.l.SetCopied(6, 1)  // the leader epoch does not match the local log
	n.l.SetCopied(12, 5) // this replica does not know these records to be committed
	n.retain()
	n.wantStarts(0, 0)

	// Offset 5 is inside a local segment, because the leader's segments have different boundaries.
	n.l.SetCopied(5, 2)
	n.retain()
	n.wantStarts(0, 4)
	n.wantEpochs(filledEpochs)
	if _, err := n.l.Read(3, 11, 1000, true); !errors.Is(err, log.ErrNotLocal) {
		t.Errorf("reading below the local start: got %v, want ErrNotLocal", err)
	}
	if txns, err := n.l.LocalAborted(0, 4); len(txns) != 1 || txns[0].FirstOffset != 3 {
		t.Errorf("the aborted transactions of the remote part are %v, %v", txns, err)
	}

	_, err := n.l.DeleteRecordsBefore(7)
	n.must(err)
	n.retain()
	n.wantStarts(7, 7)
	if _, err := n.l.Read(3, 11, 1000, true); !errors.Is(err, log.ErrOffsetOutOfRange) || n.l.Segments() != 3 {
		t.Errorf("below the log start: got %v and %d segments, want ErrOffsetOutOfRange and 3", err, n.l.Segments())
	}
}

func TestLocalRetentionRollsAnOverdueSegmentOnceTheOthersAreCopied(t *testing.T) {
	n := newTieredNode(t).fill()
	n.l.SetConfig(tieredConfig(func(cfg *log.Config) {
		cfg.CleanupDelete = false
		cfg.Tiering.LocalRetentionBytes = -1
		cfg.Tiering.LocalRetentionMs = 1000
	}))
	n.l.SetCopied(8, 3)
	n.retain()
	n.wantStarts(0, 0)

	n.clock.Ms += 2000
	n.retain()
	if n.l.Segments() != 2 {
		t.Fatalf("%d segments, want 2", n.l.Segments())
	}
	n.moveToRemote(10)
	sealed, err := n.l.SealedSegments(0)
	if len(sealed) != 1 || sealed[0].Base != 10 || sealed[0].End != 11 {
		t.Fatalf("the sealed segments are %v, %v", sealed, err)
	}
	n.moveToRemote(11)
	n.stop()
	n.start()
	n.wantStarts(0, 11)
	n.wantEpochs(filledEpochs)
	n.wantOpenTransaction()
}

func TestWithoutCopyingTheTotalRetentionGoesFromTheStartOfTheLog(t *testing.T) {
	n := newTieredNode(t).fill().moveToRemote(4)
	cfg := tieredConfig(func(cfg *log.Config) { cfg.Tiering.CopyDisabled = true })
	n.l.SetConfig(cfg)
	n.l.SetCopied(6, 2)
	n.retain()
	n.wantStarts(0, 4)

	n.clock.Ms += cfg.RetentionMs + 9
	n.retain()
	// Nothing is deleted, because the preceding records in the remote store may not have expired.
	n.wantStarts(0, 4)

	_, err := n.l.DeleteRecordsBefore(4)
	n.must(err)
	n.retain()
	n.wantStarts(8, 8)
	n.losePower(n.disk.Crash(nil))
	n.start()
	n.wantStarts(8, 8)
}

func TestCopiedIsForgottenWhenTieringIsSwitchedOffAndOn(t *testing.T) {
	n := newTieredNode(t).fill()
	n.l.SetCopied(8, 3)
	n.l.SetConfig(tieredConfig(switchedOff))
	n.l.SetCopied(8, 3) // a late report from an upload task that missed the config change
	n.l.SetConfig(tieredConfig())
	n.retain()
	n.wantStarts(0, 0)
}

func TestFutureLogHasNoLocalRetention(t *testing.T) {
	n := newTieredNode(t).fill()
	n.l.SetConfig(tieredConfig().ForFuture())
	n.l.SetCopied(8, 3)
	n.retain()
	n.wantStarts(0, 0)
}

func TestLocalRetentionFreesAFullDisk(t *testing.T) {
	n := newTieredNode(t).fill().settle()
	n.hook = func(op vfs.Op, _ string) error {
		if op == vfs.OpCreate || op == vfs.OpWrite {
			return syscall.ENOSPC
		}
		return nil
	}
	n.moveToRemote(8)
	n.hook = nil
	n.stop()
	n.start()
	n.wantStarts(0, 8)
	n.wantEpochs(filledEpochs)
}

// An aborted transaction begins in records that are now only in the remote store. Only the producer
// snapshot at the local log start records its first offset. The log must still report that offset
// after the producer snapshots are lost.
func TestAbortOfRemoteRecordsOutlastsLostSnapshots(t *testing.T) {
	n := newTieredNode(t).fill().moveToRemote(4)
	n.stop()
	for offset := int64(4); offset <= 11; offset++ {
		n.remove(logfile.SegmentPath(tieredDir, offset, logfile.SnapshotSuffix))
	}
	n.start()
	n.l.SetConfig(tieredConfig())
	for _, localStart := range []int64{4, 6} {
		n.moveToRemote(localStart)
		aborted, err := n.l.LocalAborted(3, 4)
		if len(aborted) != 1 || aborted[0].FirstOffset != 3 {
			t.Fatalf("with the local start %d the aborted transactions are %v, %v; want the one from offset 3", localStart, aborted, err)
		}
	}
}

func TestLostTransactionIndexIsRebuiltWithoutSnapshots(t *testing.T) {
	n := newTieredNode(t).fill().moveToRemote(2)
	n.must(n.settle().l.RemoveAllSnapshots())
	n.stop()
	n.remove(logfile.SegmentPath(tieredDir, 6, logfile.TxnIndexSuffix))
	n.start()
	aborted, err := n.l.LocalAborted(3, 4)
	if len(aborted) != 1 || aborted[0].FirstOffset != 3 {
		t.Fatalf("the aborted transactions are %v, %v; want the one from offset 3", aborted, err)
	}
}

// A tiered topic can get the policy "compact" through a change of the broker's log.cleanup.policy.
// Its log must not be compacted, and must report a health problem.
func TestLogWithARemotePartIsNotCompacted(t *testing.T) {
	n := newTieredNode(t).fill().moveToRemote(4)
	_, err := n.l.AppendMarker(log.Marker{ProducerID: 7}, 5)
	n.must(err)
	n.l.SetHighWatermark(12)
	n.l.SetConfig(tieredConfig(func(cfg *log.Config) { cfg.CleanupCompact = true }))
	if dirt, _ := n.l.Maintenance().Dirtiness(n.clock.Now(), nil); dirt.Due(n.l.Config()) {
		t.Error("compaction may remove the tombstones of remote records")
	}
	if !n.has(health.TieringMismatch) {
		t.Error("no problem says why the log grows")
	}
}

// Local retention chooses the segments to delete, syncs some files, and then deletes the segments.
// During the sync, the retention config or the range of uploaded offsets can change. Retention must
// notice such a change, and keep the segments.
func TestLocalRetentionFollowsAChangeWhileItRuns(t *testing.T) {
	for name, change := range map[string]func(*log.Log){
		"of the settings": func(l *log.Log) {
			l.SetConfig(tieredConfig(func(cfg *log.Config) { cfg.Tiering.LocalRetentionBytes = -1 }))
		},
		"of the copies": func(l *log.Log) { l.SetCopied(0, -1) },
	} {
		t.Run(name, func(t *testing.T) {
			n := newTieredNode(t).fill().settle()
			n.l.SetCopied(4, 1)
			n.hook = func(_ vfs.Op, name string) error {
				if name == filepath.ToSlash(logfile.SegmentPath(tieredDir, 4, logfile.SnapshotSuffix)) {
					change(n.l)
				}
				return nil
			}
			n.retain()
			n.wantStarts(0, 0)
		})
	}
}

func TestLocalRetentionNeedsAFreshLookAtItsOwnRecords(t *testing.T) {
	n := newTieredNode(t).fill()
	n.l.SetCopied(8, 3)
	later := time.Now().Add(time.Hour)
	for _, seen := range []log.SeenCopies{
		{}, {End: 8, LastEpoch: 3, Until: time.Now().Add(-time.Second)}, {End: 8, LastEpoch: 2, Until: later},
	} {
		_, err := n.l.DeleteSeen(seen)
		n.must(err)
		n.wantStarts(0, 0)
	}
	if got := n.l.DueEnd(); got != 8 {
		t.Errorf("the segments below %d are due, want 8", got)
	}
	_, err := n.l.DeleteSeen(log.SeenCopies{End: 5, LastEpoch: 2, Until: later})
	n.must(err)
	n.wantStarts(0, 4)
}

func TestTimestampInTheFutureDoesNotStopLocalRetention(t *testing.T) {
	n := newTieredNode(t)
	n.l.SetConfig(tieredConfig(func(cfg *log.Config) {
		cfg.Tiering = log.Tiering{Enabled: true, LocalRetentionMs: 1000, LocalRetentionBytes: -1}
	}))
	_, err := n.l.AppendLeader(logtest.BatchAt(logtest.EpochMs+3_000_000, "early"), 0, log.Client)
	n.must(err)
	n.must(n.l.Roll())
	n.l.SetHighWatermark(1)
	n.l.SetCopied(1, 0)
	n.retain()
	n.wantStarts(0, 0)
	n.clock.Ms += 1001
	n.retain()
	n.wantStarts(0, 1)
}

func TestIdleSegmentIsRolledByTheClockAlsoAfterARestart(t *testing.T) {
	for _, c := range []struct {
		aheadMs int64
		restart bool
	}{{0, false}, {-3_000_000, false}, {3_000_000, false}, {0, true}, {3_000_000, true}} {
		n := newTieredNode(t)
		n.clock.Ms += 5000 // time before the first append does not count toward the segment's age
		_, err := n.l.AppendLeader(logtest.BatchAt(n.clock.Ms+c.aheadMs, "only"), 0, log.Client)
		n.must(err)
		if c.restart {
			n.stop()
			n.start()
		}
		n.l.SetConfig(tieredConfig(func(cfg *log.Config) { cfg.SegmentMs = 1000 }))
		for i, want := range []int{1, 2, 2, 2} {
			n.clock.Ms += 600
			n.must(n.l.RollIfOld())
			if got := n.l.Segments(); got != want {
				t.Errorf("%+v: after %d ms the log has %d segments, want %d", c, 600*(i+1), got, want)
			}
		}
	}
}

func TestUncopiedSegmentsDoNotExpireRightAfterTheTrash(t *testing.T) {
	n := newTieredNode(t).fill()
	cfg := tieredConfig(func(cfg *log.Config) { cfg.RetentionMs = 1000 })
	nowMs := n.clock.Ms + 5000
	if got := n.l.ExpiredEnd(cfg, 0, nowMs); got != 10 {
		t.Errorf("the records below %d have expired, want 10", got)
	}
	cfg.RestoredMs = nowMs
	cfg.TrashedMs = 5000
	if got := n.l.ExpiredEnd(cfg, 0, nowMs); got != 0 {
		t.Errorf("after a restore the records below %d have expired, want none", got)
	}
}
