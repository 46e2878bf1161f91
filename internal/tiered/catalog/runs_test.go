package catalog

import (
	"math/rand/v2"
	"slices"
	"testing"

	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
	"gregor/test/kit"
)

func TestAWalkOverALongLogTakesFewSteps(t *testing.T) {
	segments := contiguous(5000)
	view := finished(t, segments...).View(segments[0].Partition)
	l := Lineage{Epochs: segments[0].Epochs, Start: 1, End: segments[len(segments)-1].Last + 1}
	skimmed := slices.Collect(view.Skim(l, 0, func(tiered.Segment) bool { return true }))
	outside := slices.Collect(view.OutsideRuns(l))
	if len(skimmed) > 2*fanOut || len(outside) > fanOut {
		t.Errorf("Skim yields %d segments and OutsideRuns %d, want at most %d and %d", len(skimmed), len(outside), 2*fanOut, fanOut)
	}
}

// TestRunsStandForTheirSegments checks the summaries that the catalog keeps for sequences of
// adjacent remote segments. They must agree with a scan of the individual segments, while gaps,
// overlaps, leader epochs and deletions are added at random.
func TestRunsStandForTheirSegments(t *testing.T) {
	for seed := range kit.Seeds(kit.Size(5, 500)) {
		random := rand.New(rand.NewPCG(seed, 0))
		state := &State{}
		l := Lineage{Epochs: epochs(0, 0)}
		epoch := int64(0)
		for id := 1; id < 1000; id++ {
			switch random.IntN(400) {
			case 0:
				l.End++
			case 1:
				l.End = max(l.End-1, 0)
			case 2:
				epoch++
				l.Epochs = append(l.Epochs, logfile.EpochStart{Epoch: int32(epoch), Start: l.End})
			case 3:
				epoch++ // an epoch that the local log does not have
			}
			s := segment(id, l.End, l.End+9, epoch, l.End)
			s.MaxTimestamp = random.Int64N(1000)
			s.TxnIndexEmpty = random.IntN(100) > 0
			if err := state.Apply(Record{Kind: AddSegment, Segment: s}); err != nil {
				t.Fatal(err)
			}
			update(t, state, s, tiered.CopyFinished)
			l.End += 10
			if id%120 == 0 {
				view := state.View(s.Partition)
				deletion := []tiered.State{tiered.DeleteStarted, tiered.DeleteFinished}
				update(t, state, view.At(random.IntN(view.Len())), deletion[:1+random.IntN(2)]...)
				checkRuns(t, view, Lineage{Epochs: l.Epochs, Start: random.Int64N(700), End: l.End - random.Int64N(300)})
			}
		}
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

func checkRuns(t *testing.T, view View, l Lineage) {
	singles := slices.Collect(view.From(l, 0))
	for run := range view.Skim(l, 0, func(tiered.Segment) bool { return true }) {
		sum := singles[0]
		for singles = singles[1:]; sum.Last < run.Last && singles[0].First == sum.Last+1; singles = singles[1:] {
			sum.Last = singles[0].Last
			sum.Size += singles[0].Size
			sum.MaxTimestamp = max(sum.MaxTimestamp, singles[0].MaxTimestamp)
			sum.TxnIndexEmpty = sum.TxnIndexEmpty && singles[0].TxnIndexEmpty
		}
		if run.First != sum.First || run.Last != sum.Last || run.Size != sum.Size ||
			run.MaxTimestamp != sum.MaxTimestamp || run.TxnIndexEmpty != sum.TxnIndexEmpty {
			t.Errorf("the run is %+v, but its segments add up to %+v", run, sum)
			return
		}
	}
	if len(singles) > 0 {
		t.Errorf("Skim leaves %d segments out", len(singles))
	}
	isPlain := func(s tiered.Segment) bool { return s.State == tiered.CopyFinished && l.Has(s) }
	got := slices.DeleteFunc(slices.Collect(view.OutsideRuns(l)), isPlain)
	want := slices.DeleteFunc(slices.Collect(view.All()), isPlain)
	if len(got) != len(want) {
		t.Errorf("OutsideRuns has %d unfinished and foreign segments, want %d", len(got), len(want))
	}
}
