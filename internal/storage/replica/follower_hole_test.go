package replica

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// worldWithHole creates topic t, whose segments have the base offsets 0, 2, 4 and 6 on every
// replica. It then stops broker 1, and deletes that broker's segments with the given base offsets.
func worldWithHole(t *testing.T, replicas []int32, removed ...int64) (w *world, all []string) {
	w = worldWithDirs(t, replicas...)
	for _, id := range replicas {
		l := w.partition(id, "t").Log()
		c := *l.Config()
		// Each segment holds one batch.
		c.SegmentBytes = int(l.Size())
		l.SetConfig(&c)
	}
	for range 3 {
		w.produce(1, "t", AcksLeader, nil, "x", "y")
		w.settle()
	}
	all = w.brokers[1].values("t")
	w.brokers[1].dirs.SetBrokerEpoch(1)
	b := w.stop(1)
	for _, base := range removed {
		w.must(b.fs.Remove(fmt.Sprintf("/e/t-0/%020d.log", base)))
	}
	return w, all
}

func (w *world) wantHole(id int32, want bool) {
	w.t.Helper()
	if h, got := w.partition(id, "t").Log().Hole(); got != want {
		w.t.Fatalf("broker %d has the hole %+v, want one: %v", id, h, want)
	}
}

func TestFollowerWithAHoleFetchesOnlyWhatIsMissing(t *testing.T) {
	for _, removed := range [][]int64{{0}, {2}, {0, 4}, {0, 2, 4}} {
		t.Run(fmt.Sprint(removed), func(t *testing.T) {
			w, all := worldWithHole(t, []int32{1, 2}, removed...)
			w.publish(elect("t", 2, 2))
			w.brokers[1].start()
			w.settle()
			w.same("t", all, 1, 2)
			w.isr("t", 1, 2)
			w.wantHole(1, false)
			w.brokers[1].wantSetAside(0)
		})
	}
}

// A follower is missing some segments, and the leader has already deleted some or all of those
// records. The follower fetches only the remaining ones, and rejoins the ISR.
func TestHoleIsFilledOnlyWithRecordsThatTheLeaderStillHas(t *testing.T) {
	for _, leaderStart := range []int64{4, 6} {
		w, all := worldWithHole(t, []int32{1, 2}, 2, 4)
		w.publish(elect("t", 2, 2))
		_, err := w.partition(2, "t").Log().DeleteRecordsBefore(leaderStart)
		w.must(err)
		w.brokers[1].start()
		w.settle()
		w.same("t", all[leaderStart:], 1, 2)
		w.isr("t", 1, 2)
		w.wantHole(1, false)
		w.brokers[1].wantSetAside(0)
	}
}

func TestRecordsAfterAHoleAreSetAsideIfTheLeaderHasOthers(t *testing.T) {
	for _, removed := range [][]int64{{0, 2}, {2, 4}} {
		for batches := range 4 {
			w, _ := worldWithHole(t, []int32{1, 2}, removed...)
			w.must(w.partition(2, "t").Log().TruncateTo(2))
			w.publish(elect("t", 2, 2))
			for range batches {
				w.produce(2, "t", AcksLeader, nil, "p", "q")
			}
			w.brokers[1].start()
			w.settle()
			w.same("t", w.brokers[2].values("t"), 1)
			w.isr("t", 1, 2)
			w.wantHole(1, false)
			w.brokers[1].wantSetAside(1)
		}
	}
}

// A follower is missing a segment, and its leader is dead. The follower must keep its incomplete
// log, and report the gap to the controller. If it is elected, it serves the records that it has.
func TestLogWithAHoleStaysUntilALeaderAnswers(t *testing.T) {
	w, all := worldWithHole(t, []int32{1, 2}, 2)
	w.publish(elect("t", 2, 2))
	w.brokers[2].kill()
	w.brokers[1].start()
	w.settle()
	in := w.reportsOf(1)
	w.publish(elect("t", metadata.NoLeader, 2))
	w.settle()
	epoch := w.truth.Partition("t", 0).LeaderEpoch
	in.want(t, logreport.Log{TopicID: id("t"), LeaderEpoch: epoch, EndOffset: 8, HoleEnd: 4, Epochs: onlyEpochZero()})
	w.publish(electUncleanly("t", 1))
	w.same("t", slices.Delete(all, 2, 4), 1)
	w.wantHole(1, false)
}

// A log with missing segments is moved to another directory only after the missing records have
// been fetched again. If it were moved earlier, the copy would lack the records, but look complete.
func TestMoveWaitsUntilTheHoleIsFilled(t *testing.T) {
	for _, removed := range []int64{0, 2} {
		w, all := worldWithHole(t, []int32{1, 2}, removed)
		w.publish(elect("t", metadata.NoLeader, 2))
		b := w.brokers[1]
		b.start()
		_, err := b.dirs.CreateFuture("t", 0, b.dirs.Dirs()[1].ID)
		w.must(err)
		b.manager.resumeMove(w.partition(1, "t"))
		w.settle()
		w.wantHole(1, true)
		w.publish(elect("t", 2, 2))
		w.settle()
		w.same("t", all, 1, 2)
		if dir := w.partition(1, "t").Log().Dir(); dir != filepath.FromSlash("/d/t-0") {
			t.Errorf("the log is in %s, want /d/t-0", dir)
		}
	}
}
