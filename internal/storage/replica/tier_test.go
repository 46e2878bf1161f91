package replica

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/metadata"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"

	"github.com/twmb/franz-go/pkg/kerr"
)

// offloadedWorld returns a test cluster with a tiered partition of nine records. The first four
// exist only in the remote store.
func offloadedWorld(t *testing.T) (*world, *Partition) {
	w := tieredWorld(t)
	w.fillTo(1, 9)
	w.offloadTo(1, 4)
	return w, w.partition(1, "t")
}

func TestReadBelowTheLocalStartNeverWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, p := offloadedWorld(t)
		w.wantRecords(1, 0, 9)

		w.tier.arrived = make(chan struct{})
		res, err := p.Read(clientRead(3))
		if err != nil || res.Pending == nil || !res.Remote || res.HighWatermark != 9 || res.LogStartOffset != 0 {
			t.Fatalf("a read from a slow store: got %+v, %v; want Pending and the offsets", res, err)
		}
		w.wantRecords(1, 4, 9)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err = p.ReadWaiting(ctx, clientRead(3))
		wantErr(t, "a wait that times out", err, context.DeadlineExceeded)

		time.AfterFunc(time.Minute, func() { close(w.tier.arrived) })
		res, err = p.ReadWaiting(t.Context(), clientRead(3))
		if err != nil || res.Slice.Len() == 0 {
			t.Fatalf("a read that waits: got %+v, %v; want the records", res, err)
		}
		res.Slice.Close()
	})
}

// Every error from the remote store is reported as ErrTierUnavailable. Passing the cause on would
// mislead consumers: they reset their position after OFFSET_OUT_OF_RANGE, and fail after
// CORRUPT_MESSAGE.
func TestErrorOfTheTierSaysNothingAboutThePartition(t *testing.T) {
	w, p := offloadedWorld(t)
	for _, cause := range []error{log.ErrOffsetOutOfRange, log.ErrCorrupt, log.ErrClosed, kerr.UnknownTopicOrPartition} {
		w.tier.err = cause
		_, readErr := p.Read(clientRead(0))
		_, searchErr := p.ListOffsetWaiting(t.Context(), 0, ReadUncommitted, NoEpoch)
		for _, err := range []error{readErr, searchErr} {
			if !errors.Is(err, ErrTierUnavailable) || errors.Is(err, cause) {
				t.Errorf("got %v, want ErrTierUnavailable without %v in its chain", err, cause)
			}
		}
	}
	p.manager.o.Tier = nil
	_, err := p.Read(clientRead(0))
	wantErr(t, "a read on a broker without tiered storage", err, ErrTierUnavailable)
}

func TestOffsetLookupsCoverTheRemoteTier(t *testing.T) {
	w := tieredWorld(t)
	p := w.partition(1, "t")
	want := func(what string, timestamp, offset int64, epoch int32) {
		t.Helper()
		got, err := p.ListOffsetWaiting(t.Context(), timestamp, ReadUncommitted, NoEpoch)
		if err != nil || got.Offset != offset || got.LeaderEpoch != epoch {
			t.Errorf("%s: got %+v, %v; want offset %d in epoch %d", what, got, err, offset, epoch)
		}
	}
	w.fillTo(1, 6)
	w.publish(elect("t", 1))
	w.fillTo(1, 9)
	want("the last copied offset before a copy", request.LatestTiered, -1, -1)
	want("the first offset to copy before a copy", request.EarliestPendingUpload, 0, 0)

	w.offloadTo(1, 4)
	w.copyTo(1, 6)
	want("the start", request.Earliest, 0, 0)
	want("the local start", request.EarliestLocal, 4, 0)
	want("the last copied offset", request.LatestTiered, 5, 0)
	want("the first offset to copy", request.EarliestPendingUpload, 6, 1)
	want("the largest timestamp", request.MaxTimestamp, 8, 1)
	want("a remote time", w.timeOf(1), 1, 0)
	want("a local time", w.timeOf(7), 7, 1)
	want("a time after all records", w.timeOf(9), -1, -1)
	_, err := p.ListOffset(w.timeOf(1), ReadUncommitted, NoEpoch)
	wantErr(t, "a time without waiting", err, ErrNeedsTier)

	w.tier.onSearch = func() { w.offloadTo(1, 6) }
	want("a time whose record leaves the disk during the search", w.timeOf(4), 4, 0)

	w.stop(1).start()
	w.publish(elect("t", 1))
	p = w.partition(1, "t")
	want("the first offset to copy, before the broker knows the copies", request.EarliestPendingUpload, -1, -1)
	want("the start after a restart", request.Earliest, 0, 0)
}

func TestOnlyTheLeaderOfTheEpochRaisesTheStart(t *testing.T) {
	w, p := offloadedWorld(t)
	w.addBroker(2, "/d")
	w.settle()
	w.publish(elect("t", 1))
	wantErr(t, "in an old epoch", p.RaiseStart(2, 0), ErrFencedEpoch)
	wantErr(t, "on a follower", w.partition(2, "t").RaiseStart(2, 1), ErrNotLeader)
	wantErr(t, "above the high watermark", p.RaiseStart(10, 1), log.ErrOffsetOutOfRange)
	w.must(p.RaiseStart(-1, 1))
	w.wantOffsets(1, 0, 4, 9)

	w.must(p.RaiseStart(2, 1))
	w.settle()
	w.wantOffsets(2, 2, 4, 9)
	_, err := p.Read(clientRead(1))
	wantErr(t, "a read below the start", err, log.ErrOffsetOutOfRange)
	w.wantRecords(1, 2, 9)
}

func TestTieredListsWhatTieredStorageHasToDoWith(t *testing.T) {
	w, _ := offloadedWorld(t)
	m := w.brokers[1].manager
	calls := 0
	m.o.OnTiered = func() { calls++ }
	step := func(what string, wantCall bool, wantList string, records ...metadata.Record) {
		t.Helper()
		calls = 0
		w.publish(records...)
		list := ""
		for _, p := range m.Tiered() {
			list += p.Topic()
		}
		if list != wantList || calls > 0 != wantCall {
			t.Errorf("%s: got the list %q and %d calls, want %q and a call: %v", what, list, calls, wantList, wantCall)
		}
	}
	step("a topic without tiering", false, "t", &metadata.TopicRecord{Name: "u", TopicID: id("u")}, place("u", 0, 1, 1))
	step("its new leader epoch", false, "t", elect("u", 1))
	step("switching it on", true, "tu", setting("u", "remote.storage.enable", "true"))
	step("a new role", true, "tu", elect("u", metadata.NoLeader))
	step("switching it off", true, "tu",
		setting("u", "remote.storage.enable", "false"), setting("u", "remote.log.delete.on.disable", "true"))
	step("its deletion", true, "t", &metadata.RemoveTopicRecord{TopicID: id("u")})
	step("a remote part without settings", true, "t", setting("t", "remote.storage.enable", "false"))
}

func TestMoveToAnotherDirectoryKeepsTheRemotePart(t *testing.T) {
	for _, duringMove := range []bool{false, true} {
		t.Run(fmt.Sprint("local retention during the move: ", duringMove), func(t *testing.T) {
			w, p := offloadedWorld(t)
			b := w.brokers[1]
			from := b.dirs.DirOf(p.Log())
			for _, dir := range b.dirs.Dirs() {
				if dir.ID != from {
					w.must(b.manager.MoveReplica("t", 0, dir.ID))
				}
			}
			localStart := int64(4)
			if duringMove {
				b.manager.Tick() // copies one segment
				localStart = 8
				w.offloadTo(1, localStart)
			}
			w.tier.err = errors.New("a move needs no store")
			w.settle()
			if b.dirs.DirOf(p.Log()) == from {
				t.Fatal("the replica has not moved")
			}
			w.tier.err = nil
			w.wantOffsets(1, 0, localStart, 9)
			w.wantProducer(p.Log())
			w.wantRecords(1, 0, 9)
			w.stop(1).start()
			w.wantOffsets(1, 0, localStart, 9)
		})
	}
}

func TestOnlyReplicaIsRepairedFromItsCopy(t *testing.T) {
	w, p := offloadedWorld(t)
	w.copyTo(1, 8)
	path := p.Log().Dir() + "/00000000000000000004.log"
	b := w.stop(1)
	segment := w.tier.segments[2]
	content := append(append([]byte(nil), segment.batches[0]...), segment.batches[1]...)
	content[len(segment.batches[0])-2] ^= 1
	w.must(vfs.WriteFile(b.fs, path, content, vfs.Synced))
	b.start()
	w.publish(elect("t", 1))
	w.canRepair(1)
	p = w.partition(1, "t")
	p.Log().SetCopied(8, 0)
	_, err := p.Read(clientRead(4))
	wantErr(t, "a read of the damaged record", err, log.ErrDamaged)

	b.manager.repairStep(t.Context())
	w.tier.err = errors.New("the record is local again")
	w.wantRecords(1, 4, 9)
}

func TestRestoredPartitionServesWhenItsISRHasContinued(t *testing.T) {
	old, _ := offloadedWorld(t)
	w := newWorld(t)
	w.tier = old.tier
	w.addBroker(1, "/d")
	w.addBroker(2, "/d")
	w.publish(
		&metadata.TopicRecord{Name: "t", TopicID: id("t")},
		setting("t", "remote.storage.enable", "true"),
		setting("t", "remote.log.restore", "yes"),
		&metadata.PartitionRecord{TopicID: id("t"), Replicas: []int32{1, 2}, ISR: []int32{1, 2}, Leader: 1, LeaderEpoch: 5},
	)
	p := w.partition(1, "t")
	wantReads := func(when string, want error) {
		t.Helper()
		_, err := p.ListOffset(request.Latest, ReadUncommitted, NoEpoch)
		wantErr(t, "ListOffsets "+when, err, want)
		_, err = p.Read(clientRead(4))
		wantErr(t, "a read "+when, err, want)
		_, err = p.Append(batch("x"), AcksLeader, NoEpoch, log.Client)
		wantErr(t, "an append "+when, err, ErrNotLeader)
	}
	w.settle()
	wantReads("before the leader has continued", ErrNotLeader)

	state, err := w.tier.StateAt(t.Context(), nil, 3, 0)
	w.must(err)
	newer := state
	newer.Epochs = []logfile.EpochStart{{Epoch: 5}}
	if p.Resume(log.Resumption{After: &newer}, 5) == nil || p.Waits() == nil {
		t.Fatal("the leader continues after records of its own epoch")
	}
	w.must(p.Resume(log.Resumption{After: &state}, 5))
	wantReads("before the follower has continued", ErrNotLeader)
	w.settle()
	wantReads("during the rest of the restore", nil)
	w.wantOffsets(2, 0, 4, 4)
	_, err = p.AppendMarker(log.Marker{ProducerID: tieredProducer}, NoEpoch)
	w.must(err)

	w.must(p.Resume(log.Resumption{After: &state}, 5)) // calling Resume again loses no records
	w.publish(setting("t", "remote.log.restore", ""))
	w.fillTo(1, 6)
	w.settle()
	w.wantOffsets(2, 0, 4, 6)
	w.wantSameHistory()
	w.wantRecords(1, 0, 6)
}
