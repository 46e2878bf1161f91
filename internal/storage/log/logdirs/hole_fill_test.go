package logdirs

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
)

// batchesOfLog reads all batches from a log's segment files.
func batchesOfLog(f *dirsFixture, l *log.Log) (all []record.Batch) {
	list, _ := l.Maintenance().ListSegments()
	for _, base := range list.Bases {
		rest, err := logio.ReadFile(f.disk, logfile.SegmentPath(l.Dir(), base, logfile.LogSuffix))
		f.must(err)
		for len(rest) > 0 {
			var b record.Batch
			b, rest, err = record.Next(rest)
			f.must(err)
			all = append(all, b)
		}
	}
	return all
}

// fillFrom fills the missing offset ranges of a log with the leader's batches, one batch per
// segment. It returns the offsets that the log asked for.
func fillFrom(l *log.Log, leader []record.Batch) (fetched []int64, err error) {
	c := log.DefaultConfig()
	c.SegmentBytes = 100
	l.SetConfig(c.Provisional())
	for err == nil {
		next, _, found := l.NextMissing()
		if !found {
			break
		}
		fetched = append(fetched, next)
		err = l.FillHole(leader[slices.IndexFunc(leader, func(b record.Batch) bool { return b.NextOffset() > next })], math.MaxInt32)
	}
	return fetched, err
}

func TestFillingAHoleSurvivesACrashAtEveryStep(t *testing.T) {
	for _, c := range []struct {
		removed     []int64
		compactedTo int64
		want        []int64
	}{
		{[]int64{0}, -1, []int64{0, 1}},
		{[]int64{2, 4}, -1, []int64{2, 3, 4, 5}},
		{[]int64{0, 4}, -1, []int64{0, 1, 4, 5}},
		{[]int64{0}, 4, []int64{0, 1, 2, 3}},
		{[]int64{2}, 6, []int64{2, 3, 4, 5}},
	} {
		t.Run(fmt.Sprint(c.removed, c.compactedTo), func(t *testing.T) {
			atEveryStep(t, func(f *dirsFixture, arm func()) func(bool) {
				const all = "0:a 1:b 2:c 3:d 4:e 5:f 6:g"
				d := f.open()
				d.SetBrokerEpoch(3)
				l := threeSegments(f, d)
				f.must(roll(l))
				put(t, l, "g")
				leader := batchesOfLog(f, l)
				f.close(d)
				f.moveSegments("/a/t-0", "/away", c.removed...)
				f.markCompacted(c.compactedTo)
				l = f.open().Get("t", 0)
				arm()
				fetched, err := fillFrom(l, leader)
				return func(complete bool) {
					if complete && (err != nil || !slices.Equal(fetched, c.want) ||
						l.Maintenance().CheckpointOffset(logfile.CleanerCheckpoint) > c.want[0]) {
						t.Fatalf("fetched %v with %v, want %v, which must count as not compacted", fetched, err, c.want)
					}
					l := f.open().Get("t", 0)
					again, err := fillFrom(l, leader)
					if err != nil || complete && len(again) > 0 || l.EpochForOffset(0) < 0 {
						t.Fatalf("after the crash: fetched %v with %v, and the epochs are %v", again, err, l.Epochs())
					}
					wantValues(t, l, all)
				}
			})
		})
	}
}

// Each aborted transaction starts in one segment and ends in the next. One segment is removed, and
// its records are fetched again from the leader. The log must still know all aborted transactions.
func TestFilledHoleKeepsItsAbortedTransactions(t *testing.T) {
	for _, c := range []struct {
		removed      int64
		snapshotLost bool
	}{{0, false}, {1, false}, {3, false}, {0, true}} {
		f := newSteppedFixture(t)
		d := f.open()
		d.SetBrokerEpoch(3)
		l := f.committed(d, "/a", 0)
		for producer := range int64(3) {
			_, err := appendLeader(l, logtest.TxnBatch(producer, 0, 0, "x"), 0, log.Coordinator)
			f.must(err)
			f.must(roll(l))
			_, err = l.AppendMarker(log.Marker{ProducerID: producer}, 0)
			f.must(err)
		}
		l.SetHighWatermark(6)
		leader := batchesOfLog(f, l)
		f.close(d)
		f.moveSegments("/a/t-0", "/away", c.removed)
		if c.snapshotLost {
			f.must(f.disk.Remove(logfile.SegmentPath("/a/t-0", 1, logfile.SnapshotSuffix)))
		}
		l = f.open().Get("t", 0)
		_, err := fillFrom(l, leader)
		if c.snapshotLost {
			logtest.ExpectError(t, err, log.ErrNoFit)
			continue
		}
		f.must(err)
		for _, offset := range []int64{0, 2, 4} {
			slice, txns, err := l.ReadCommitted(offset, l.LastStableOffset(), 1, true)
			f.must(err)
			slice.Close()
			if !slices.ContainsFunc(txns, func(txn logfile.AbortedTxn) bool { return txn.FirstOffset == offset }) {
				t.Errorf("without segment %d: the aborted transactions at offset %d are %v, want the one that begins there",
					c.removed, offset, txns)
			}
		}
	}
}

func TestOldestSegmentIsMissedAfterACrash(t *testing.T) {
	for _, powerFails := range []bool{false, true} {
		f := stoppedWithFourSegments(t)
		f.openWithHole(log.Hole{})
		f.must(f.disk.SyncDir("/a")) // a running broker does this at each checkpoint
		f.disk.Kill()
		if powerFails {
			f.powerFails()
		}
		f.moveSegments("/a/t-0", "/away", 0)
		f.must(f.openWithHole(log.Hole{From: 1, To: 2}).Get("t", 0).ForgetHole())
		f.disk.Kill()
		f.openWithHole(log.Hole{})
	}
}

func TestHoleThatTheLeaderHasCompactedAway(t *testing.T) {
	for removed, want := range map[int64]string{0: "2:c 3:d 4:e 5:f 6:g", 2: "1:b 4:e 5:f 6:g"} {
		f := stoppedWithFourSegments(t)
		f.moveSegments("/a/t-0", "/away", removed)
		l := f.open().Get("t", 0)
		_, err := fillFrom(l, batchesOfLog(f, l))
		f.must(err)
		wantValues(t, l, want)
		f.powerFails()
		wantValues(t, f.openWithHole(log.Hole{}).Get("t", 0), want)
	}
}

// markCompacted writes a cleaner checkpoint that says that partition t-0 is compacted up to offset.
// It does nothing if offset is -1.
func (f *dirsFixture) markCompacted(offset int64) {
	if offset >= 0 {
		f.must(vfs.WriteFile(f.disk, "/a/"+logfile.CleanerCheckpointFile, logfile.OffsetCheckpoint{topicT: offset}.Encode(), vfs.Synced))
	}
}
