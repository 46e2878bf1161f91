package catalog

import (
	"slices"
	"testing"

	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
)

func TestASegmentIsValidAsFarAsItsEpochsAreThoseOfTheLog(t *testing.T) {
	l := Lineage{Epochs: epochs(1, 10, 2, 50, 3, 50, 5, 80), Start: 10, End: 100}
	for name, c := range map[string]struct {
		s    tiered.Segment
		want int64
	}{
		"within an epoch":                  {segment(1, 20, 29, 1, 20), 30},
		"over an epoch without records":    {segment(1, 40, 59, 1, 40, 3, 50), 60},
		"with an epoch without records":    {segment(1, 70, 89, 3, 70, 4, 80, 5, 80), 90},
		"over the log start":               {segment(1, 0, 19, 0, 0, 1, 10), 20},
		"copied at a higher log start":     {segment(1, 10, 59, 3, 55), 60},
		"below the log start":              {segment(1, 0, 9, 1, 0), 0},
		"the loser of an election":         {segment(1, 40, 59, 1, 40), 50},
		"an epoch that the log never had":  {segment(1, 60, 69, 4, 60), 60},
		"an epoch that begins earlier":     {segment(1, 40, 59, 1, 40, 3, 45), 60},
		"an epoch that was compacted away": {segment(1, 70, 89, 3, 70, 4, 75, 5, 78), 90},
		"beyond the end":                   {segment(1, 90, 109, 5, 90), 100},
	} {
		got := l.ValidEnd(c.s)
		if got != c.want || l.Has(c.s) != (c.want > c.s.Last) {
			t.Errorf("%s: valid below %d, Has says %t; want %d", name, got, l.Has(c.s), c.want)
		}
	}
	if (Lineage{End: 100}).Has(segment(1, 0, 9, 0, 0)) {
		t.Error("a log without epochs has a segment")
	}
}

// The broker may delete local segments below CopiedEnd. So CopiedEnd must stop at a gap, at an
// unfinished upload, and at remote records that do not match the log's leader epochs.
func TestOnlyFinishedSegmentsOfTheLineageCountAsCopied(t *testing.T) {
	l := Lineage{Epochs: epochs(0, 0, 2, 25), End: 100}
	state := finished(t, segment(1, 0, 9, 0, 0), segment(2, 5, 7, 0, 5), segment(3, 10, 39, 0, 10), segment(4, 40, 49, 2, 40))
	expect := func(when string, from, wantEnd int64, wantEpoch int32) {
		t.Helper()
		end, epoch := state.View(orders).CopiedEnd(l, from)
		if end != wantEnd || epoch != wantEpoch {
			t.Errorf("%s: copied below %d in epoch %d, want %d and %d", when, end, epoch, wantEnd, wantEpoch)
		}
	}
	expect("with a segment that lost an election", 0, 25, 0)
	expect("from a gap", 30, 30, -1)
	bridge := segment(5, 20, 39, 0, 20, 2, 25)
	update(t, state, bridge, tiered.CopyStarted)
	expect("with an unfinished copy", 0, 25, 0)
	update(t, state, bridge, tiered.CopyFinished)
	expect("without a gap", 0, 50, 2)

	view := state.View(orders)
	found, _ := view.Find(l, 22)
	inEpoch, _ := view.FindInEpoch(30, 0)
	if found.ID != bridge.ID || inEpoch.First != 10 {
		t.Errorf("offset 22 is read from segment %d, and 30 of epoch 0 from %d; want 20 and 10", found.First, inEpoch.First)
	}
	var firsts []int64
	for s := range view.From(l, 25) {
		firsts = append(firsts, s.First)
	}
	if !slices.Equal(firsts, []int64{20, 40}) {
		t.Errorf("the segments from offset 25 on begin at %v, want 20 and 40", firsts)
	}

	update(t, state, bridge, tiered.DeleteStarted)
	expect("with a segment that is being deleted", 0, 25, 0)
	if s, ok := state.View(orders).Find(l, 30); ok {
		t.Errorf("offset 30 is read from segment %d, want none", s.First)
	}
	if view.Same(state.View(orders)) || !state.View(orders).Same(state.View(orders)) {
		t.Error("Same does not tell whether there was a change")
	}
}

func TestOnlyFinishedSegmentsOfTheLineageCountAsDeleted(t *testing.T) {
	l := Lineage{Epochs: epochs(0, 0, 2, 25), End: 100}
	state := &State{}
	expect := func(when string, l Lineage, want int64) {
		t.Helper()
		if got := reloaded(t, state).View(orders).DeletedEnd(l); got != want {
			t.Errorf("%s: deleted below %d, want %d", when, got, want)
		}
	}
	whole := []tiered.State{tiered.CopyStarted, tiered.CopyFinished, tiered.DeleteStarted, tiered.DeleteFinished}
	update(t, state, segment(1, 0, 9, 0, 0), tiered.CopyStarted, tiered.DeleteStarted, tiered.DeleteStarted, tiered.DeleteFinished)
	expect("after a failed copy", l, 0)
	update(t, state, segment(2, 0, 9, 0, 0), whole...)
	expect("after retention", l, 10)
	update(t, state, segment(3, 30, 59, 1, 30), whole...)
	expect("after a segment of another lineage", l, 10)
	expect("for an empty replica that was elected", Lineage{Epochs: epochs(3, 0), End: 100}, 0)
	update(t, state, segment(4, 20, 29, 0, 20, 2, 25), whole...)
	expect("after a segment with two epochs", l, 30)
}

func TestDeletionsCountForALogWhoseStartIsOlderThanItsEpochs(t *testing.T) {
	state := &State{}
	whole := []tiered.State{tiered.CopyStarted, tiered.CopyFinished, tiered.DeleteStarted, tiered.DeleteFinished}
	update(t, state, segment(1, 0, 9, 1, 0), whole...)
	update(t, state, segment(2, 10, 19, 2, 10), tiered.CopyStarted, tiered.CopyFinished)
	for _, first := range [][]logfile.EpochStart{epochs(1, 10), epochs(2, 10), epochs(2, 15)} {
		if got := state.View(orders).DeletedEnd(Lineage{Epochs: first, End: 100}); got != 10 {
			t.Errorf("with the epochs %v: deleted below %d, want 10", first, got)
		}
	}
	// The log has lost its earlier leader epochs, and the next deleted segment belongs to a
	// divergent history. That deletion must not make the intact segment below it count as deleted.
	update(t, state, segment(3, 20, 29, 3, 20), whole...)
	if got := state.View(orders).DeletedEnd(Lineage{Epochs: epochs(4, 50), End: 100}); got != 10 {
		t.Errorf("deleted below %d, which would give up a finished segment; want 10", got)
	}
}

func TestACopyThatWasReplacedDoesNotCountAsDeleted(t *testing.T) {
	lost := segment(1, 10, 19, 0, 10)
	for name, c := range map[string]struct {
		others []tiered.Segment
		want   int64
	}{
		"by one copy":        {others: []tiered.Segment{segment(2, 10, 19, 0, 10)}},
		"by two":             {others: []tiered.Segment{segment(2, 5, 14, 0, 5), segment(3, 15, 24, 0, 15)}},
		"only in part":       {[]tiered.Segment{segment(2, 15, 24, 0, 15)}, 20},
		"by another lineage": {[]tiered.Segment{segment(2, 10, 19, 1, 10)}, 20},
	} {
		state := finished(t, append(c.others, lost)...)
		update(t, state, lost, tiered.DeleteStarted, tiered.DeleteFinished)
		if got := state.View(orders).DeletedEnd(Lineage{Epochs: epochs(0, 0), End: 100}); got != c.want {
			t.Errorf("%s: deleted below %d, want %d", name, got, c.want)
		}
	}
}
