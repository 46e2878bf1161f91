package resume

import (
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/inventory"
)

var orders = tiered.Partition{Topic: "orders", TopicID: metadata.UUID{9}}

// lineage builds the leader epoch history of a log. The pairs argument alternates between a leader
// epoch and its start offset.
func lineage(start, end int64, pairs ...int64) catalog.Lineage {
	l := catalog.Lineage{Start: start, End: end}
	for i := 0; i < len(pairs); i += 2 {
		l.Epochs = append(l.Epochs, logfile.EpochStart{Epoch: int32(pairs[i]), Start: pairs[i+1]})
	}
	return l
}

func segment(first, end int64, pairs ...int64) tiered.Segment {
	return tiered.Segment{
		Partition: orders, ID: ident.NewUUID(), First: first, Last: end - 1, Size: 1, Epochs: lineage(0, 0, pairs...).Epochs,
	}
}

func viewOf(t *testing.T, segments ...tiered.Segment) catalog.View {
	var state catalog.State
	for _, s := range segments {
		done := s
		done.State = tiered.CopyFinished
		for _, r := range []catalog.Record{{Kind: catalog.AddSegment, Segment: s}, {Kind: catalog.UpdateSegment, Segment: done}} {
			if err := state.Apply(r); err != nil {
				t.Fatal(err)
			}
		}
	}
	return state.View(orders)
}

func TestTheStoreWinsOnlyWithANewerRecord(t *testing.T) {
	last := segment(10, 20, 3, 10)
	for name, c := range map[string]struct {
		local catalog.Lineage
		want  bool
	}{
		"empty":                        {lineage(0, 0, 7, 0), true},
		"behind":                       {lineage(0, 19, 3, 0, 7, 19), true},
		"longer, in an earlier epoch":  {lineage(0, 30, 2, 0, 7, 30), true},
		"as long":                      {lineage(0, 20, 3, 0, 7, 20), false},
		"shorter, in a later epoch":    {lineage(0, 5, 4, 0, 7, 5), false},
		"emptied beyond the last copy": {lineage(25, 25, 7, 25), false},
	} {
		if got := isNewer(last, c.local); got != c.want {
			t.Errorf("the store wins against a log that is %s: %t, want %t", name, got, c.want)
		}
	}
}

func TestOnlyLocalRecordsThatTheStoreIsSeenToHaveAreDropped(t *testing.T) {
	view := viewOf(t, segment(0, 10, 1, 0), segment(10, 20, 1, 10, 3, 15))
	history := lineage(0, 20, 1, 0, 3, 15)
	for name, c := range map[string]struct {
		end, missing, want int64
	}{
		"behind":               {12, -1, 12},
		"diverged":             {30, -1, 15},
		"an object is missing": {12, 0, 0},
	} {
		got := firstUnsaved(view, history, lineage(0, c.end, 1, 0), 0, func(s tiered.Segment) bool { return s.First != c.missing })
		if got != c.want {
			t.Errorf("%s: the records are set aside from offset %d on, want %d", name, got, c.want)
		}
	}
}

func TestStartsOfOtherHistoriesDeleteNothing(t *testing.T) {
	history := lineage(0, 20, 1, 0, 3, 15)
	saved := []*backup.File{{Logs: []backup.Log{
		{Topic: backup.ID(orders.TopicID), LeaderEpoch: 1, Start: 7},
		{Topic: backup.ID(orders.TopicID), LeaderEpoch: 2, Start: 500},
		{Topic: backup.ID(orders.TopicID), Partition: 1, LeaderEpoch: 3, Start: 9},
		{Topic: backup.ID{8}, LeaderEpoch: 3, Start: 9},
	}}}
	if got := savedStartOf(saved, orders, history); got != 7 {
		t.Errorf("the saved start is %d, want 7", got)
	}
	for start, want := range map[int64]int64{12: 12, 17: 0} {
		if got := localStartIn(history, lineage(start, 30, 1, start)); got != want {
			t.Errorf("the local start %d counts as %d, want %d", start, got, want)
		}
	}
}

func TestAnOrphanThatTheClusterHasLeftBehindReplacesNoLog(t *testing.T) {
	recorded := segment(0, 10, 1, 0)
	recorded.EventMs = 2000
	orphan := segment(10, 20, 5, 10)
	for copiedMs, want := range map[int64]int{1000: 0, 3000: 1} {
		orphan.EventMs = copiedMs
		c := copies{view: viewOf(t, recorded), found: []tiered.Segment{orphan}}
		if got := newerThan(c.usable(), lineage(0, 12, 1, 0)); len(got) != want {
			t.Errorf("with an orphan of the time %d, %d segments win against the log, want %d", copiedMs, len(got), want)
		}
	}
}

func TestWhatARestoreHasLeftOutReplacesNoLog(t *testing.T) {
	c := copies{
		found: []tiered.Segment{segment(0, 10, 1, 0), segment(10, 20, 1, 10), segment(0, 5, 4, 0)},
		saved: backup.Log{At: time.UnixMilli(9), LeaderEpoch: 105, Epochs: []int32{1, 105}, EpochStarts: []int64{0, 10}},
	}
	if got := c.usable(); len(got) != 1 || got[0].Last != 9 {
		t.Errorf("a log may go on after %+v, want only the restored segment", got)
	}
}

func TestOnlyAnUnreadableEndIsWaitedFor(t *testing.T) {
	for first, want := range map[int64]bool{0: false, 15: true, 20: true, 35: false} {
		c := copies{
			found:      []tiered.Segment{segment(10, 20, 1, 10)},
			unreadable: []*inventory.Stored{{Key: inventory.Key{First: first}, Modified: time.UnixMilli(5)}},
			saved:      backup.Log{At: time.UnixMilli(9), Copied: 30, End: 35},
		}
		if got := c.unreadableEnd() != nil; got != want {
			t.Errorf("the leader waits for a segment at offset %d: %t, want %t", first, got, want)
		}
	}
}

func TestALaterLeadersCopyWinsAgainstALaterRecord(t *testing.T) {
	copied := segment(10, 20, 1, 10)
	for name, c := range map[string]struct {
		local catalog.Lineage
		later []int32
		want  bool
	}{
		"the tail was given up":            {lineage(0, 15, 1, 0, 2, 12, 7, 15), []int32{3}, true},
		"a longer tail was given up":       {lineage(0, 30, 1, 0, 2, 12), []int32{3}, true},
		"the segment was given up":         {lineage(0, 15, 1, 0, 4, 12), []int32{3}, false},
		"its own leader has copied it":     {lineage(0, 15, 1, 0, 2, 12), nil, false},
		"the tail follows the segment":     {lineage(0, 30, 1, 0, 2, 20), []int32{3}, false},
		"compaction has moved a beginning": {lineage(0, 30, 1, 0, 2, 18), []int32{2, 3}, false},
	} {
		if got := contradicts(c.local, copied) && isOverruled(c.local, c.later); got != c.want {
			t.Errorf("%s: the segment wins: %t, want %t", name, got, c.want)
		}
	}
}

func TestALogPassesDeletedCopiesByEpochAndOffset(t *testing.T) {
	var state catalog.State
	if hasPassedDeletions(state.View(orders), lineage(0, 30, 3, 0)) {
		t.Error("a new catalog is trusted")
	}
	s := segment(10, 20, 3, 10)
	state.Apply(catalog.Record{Kind: catalog.AddSegment, Segment: s})
	s.State = tiered.CopyFinished
	state.Apply(catalog.Record{Kind: catalog.UpdateSegment, Segment: s})
	s.State = tiered.DeleteStarted
	state.Apply(catalog.Record{Kind: catalog.UpdateSegment, Segment: s})
	for name, c := range map[string]struct {
		local catalog.Lineage
		want  bool
	}{
		"it has later records":        {lineage(20, 30, 3, 20), true},
		"all its records are deleted": {lineage(20, 20, 4, 20), true},
		"it is shorter":               {lineage(0, 19, 3, 0), false},
		"its epoch is earlier":        {lineage(0, 30, 2, 0), false},
	} {
		if got := hasPassedDeletions(state.View(orders), c.local); got != c.want {
			t.Errorf("%s: the log has passed the deletions: %t, want %t", name, got, c.want)
		}
	}
}
