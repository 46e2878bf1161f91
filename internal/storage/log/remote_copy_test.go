package log_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"testing"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
)

func TestCopyOfASegmentHasWhatKafkasFilesHave(t *testing.T) {
	n := newTieredNode(t).fill()
	n.stop()
	files := map[string][]byte{}
	for _, suffix := range []string{logfile.LogSuffix, logfile.IndexSuffix, logfile.TimeIndexSuffix, logfile.TxnIndexSuffix} {
		files[suffix], _ = logio.ReadFile(n.disk, logfile.SegmentPath(tieredDir, 6, suffix))
	}
	files[logfile.SnapshotSuffix], _ = logio.ReadFile(n.disk, logfile.SegmentPath(tieredDir, 8, logfile.SnapshotSuffix))
	// Remove or corrupt indexes and producer snapshots. The log must rebuild them.
	n.remove(logfile.SegmentPath(tieredDir, 8, logfile.SnapshotSuffix),
		logfile.SegmentPath(tieredDir, 6, logfile.TxnIndexSuffix), logfile.SegmentPath(tieredDir, 6, logfile.IndexSuffix))
	logtest.Flip(t, n.disk, logfile.SegmentPath(tieredDir, 6, logfile.SnapshotSuffix), 20, 1)
	n.start()

	c, records, err := copyOf(n.l, 6)
	n.must(err)
	x := c.Indexes
	for suffix, got := range map[string][]byte{
		logfile.LogSuffix: records, logfile.IndexSuffix: x.Offsets, logfile.TimeIndexSuffix: x.Times,
		logfile.TxnIndexSuffix: x.Transactions, logfile.SnapshotSuffix: x.Producers,
	} {
		if len(got) == 0 || !bytes.Equal(got, files[suffix]) {
			t.Errorf("%s: got %x, want %x", suffix, got, files[suffix])
		}
	}
	if want := (log.SealedSegment{Base: 6, End: 8, Size: int64(len(records)), MaxTimestamp: logtest.EpochMs + 6}); c.SealedSegment != want {
		t.Errorf("got %+v, want %+v", c.SealedSegment, want)
	}
	epochs, err := logfile.DecodeEpochCheckpoint("x", x.Epochs)
	if got := fmt.Sprint(c.Epochs, epochs, err); got != "[{3 6}] [{0 0} {1 2} {2 4} {3 6}] <nil>" {
		t.Errorf("the epochs of the segment and of the log are %s", got)
	}

	offsets, err := log.ParseOffsetIndex("x", x.Offsets, 6, c.Size)
	n.must(err)
	if b := record.Batch(records[offsets.Position(7):]); b.BaseOffset() != 7 || offsets.Position(6) != 0 {
		t.Errorf("the index leads to offset %d for 7, and to position %d for 6", b.BaseOffset(), offsets.Position(6))
	}
	times, err := log.ParseTimeIndex("x", x.Times, 6)
	n.must(err)
	first, _, err := record.Next(records)
	n.must(err)
	if offset, _, epoch, err := log.SearchBatch(first, logtest.EpochMs+1, times.Offset(logtest.EpochMs+1)); offset != 6 || epoch != 3 {
		t.Errorf("the search by time finds offset %d in epoch %d, %v", offset, epoch, err)
	}
	index, err := logfile.DecodeTxnIndex("x", x.Transactions, 6)
	n.must(err)
	if txns, _ := log.AppendAborted(nil, index, 2, 4); len(txns) != 1 {
		t.Errorf("the aborted transactions are %v", txns)
	}
}

func TestOnlySealedAndCommittedSegmentsAreCopied(t *testing.T) {
	n := newTieredNode(t).fill()
	_, err := n.l.AppendLeader(logtest.Batch("11"), 5, log.Client)
	n.must(err)
	n.must(n.l.Roll())
	for _, base := range []int64{-1, 3, 10, 12} {
		if _, err := n.l.OpenSegment(base); !errors.Is(err, log.ErrOffsetOutOfRange) {
			t.Errorf("segment %d: got %v, want ErrOffsetOutOfRange", base, err)
		}
	}
}

func TestCopyFailsWithAnyFlippedBitOrHasTheRightBytes(t *testing.T) {
	origin := newTieredNode(t).fill()
	want, wantRecords, err := copyOf(origin.l, 4)
	origin.must(err)
	origin.stop()
	for suffix, size := range map[string]int{
		logfile.LogSuffix: len(wantRecords), logfile.IndexSuffix: len(want.Indexes.Offsets),
		logfile.TimeIndexSuffix: len(want.Indexes.Times),
	} {
		for at := range size {
			n := &tieredNode{t: t, clock: origin.clock, disk: origin.disk.Crash(nil)}
			logtest.Flip(t, n.disk, logfile.SegmentPath(tieredDir, 4, suffix), int64(at), 0)
			n.start()
			c, records, err := copyOf(n.l, 4)
			if err != nil && suffix != logfile.LogSuffix {
				c, records, err = copyOf(n.l, 4) // retry, now that the indexes have been rebuilt
			}
			switch {
			case suffix == logfile.LogSuffix && err == nil && fmt.Sprint(c.Epochs) == "[{2 4} {3 5}]":
				// The flipped bit changed the last batch's leader epoch to the next epoch. Tolerate
				// that, because the log cannot tell whether the batch or the leader epoch
				// checkpoint is right.
			case suffix == logfile.LogSuffix && (!errors.Is(err, log.ErrCorrupt) || len(n.l.Damages()) == 0):
				t.Errorf("byte %d of the records: got %v and the damage %v, want damage that can be repaired", at, err, n.l.Damages())
			case suffix != logfile.LogSuffix && (err != nil || !bytes.Equal(records, wantRecords) || c.MaxTimestamp != want.MaxTimestamp):
				t.Errorf("byte %d of %s: got %v, want the records", at, suffix, err)
			case suffix != logfile.LogSuffix &&
				!(bytes.Equal(c.Indexes.Offsets, want.Indexes.Offsets) && bytes.Equal(c.Indexes.Times, want.Indexes.Times)):
				t.Errorf("byte %d of %s: the copy has other indexes", at, suffix)
			}
			n.stop()
		}
	}
}

func TestCopyFailsAfterATruncation(t *testing.T) {
	n := newTieredNode(t).fill()
	c, err := n.l.OpenSegment(8)
	n.must(err)
	defer c.Records.Close()
	_, err = c.Records.Read(make([]byte, 10))
	n.must(err)
	n.must(n.l.TruncateTo(9))
	_, err = n.l.AppendLeader(logtest.BatchAt(logtest.EpochMs, "x"), 6, log.Client)
	n.must(err)
	if _, err := io.ReadAll(c.Records); !errors.Is(err, log.ErrOffsetOutOfRange) || len(n.l.Damages()) > 0 {
		t.Fatalf("got %v and the damage %v, want ErrOffsetOutOfRange", err, n.l.Damages())
	}
}

func TestSliceInMemoryIsReleasedOnce(t *testing.T) {
	b := logtest.Batch("a")
	b.SetBaseOffset(42)
	released := 0
	slice := log.SliceOf(b, func() { released++ })
	var written bytes.Buffer
	_, err := slice.WriteTo(&written)
	copied, copyErr := slice.Bytes()
	if !bytes.Equal(written.Bytes(), b) || !bytes.Equal(copied, b) || slice.StartOffset() != 42 || released != 0 {
		t.Fatalf("got %x and %x from offset %d, %v, %v", written.Bytes(), copied, slice.StartOffset(), err, copyErr)
	}
	slice.Close()
	slice.Close()
	log.SliceOf(nil, func() { released++ })
	if released != 2 {
		t.Fatalf("%d releases, want 2", released)
	}
}

func TestCopiedRecordsOutlastAPowerFailure(t *testing.T) {
	n := newTieredNode(t).fill()
	_, _, err := copyOf(n.l, 2)
	n.must(err)
	n.losePower(n.disk.Crash(nil))
	n.start()
	if n.l == nil || n.l.EndOffset() < 4 {
		t.Fatal("the log lacks records that the remote tier has")
	}
}
