package catalog

import (
	"slices"
	"testing"

	"gregor/internal/tiered"
)

func TestSegmentsOfOnePartitionKeepTheNamesUnderWhichTheyWereCopied(t *testing.T) {
	deleted, first, renamed, last := segment(1, 0, 9, 0, 0), segment(2, 10, 19, 0, 10), segment(3, 20, 29, 0, 20), segment(4, 30, 39, 0, 30)
	renamed.Partition.Topic = "renamed"
	state, fromOlderRelease := finished(t, deleted, first, renamed, last), finished(t, deleted, first, last)
	update(t, state, deleted, tiered.DeleteStarted, tiered.DeleteFinished)
	update(t, fromOlderRelease, deleted, tiered.DeleteStarted, tiered.DeleteFinished)
	for chunk := range finished(t, renamed).View(renamed.Partition).Chunks() {
		if err := fromOlderRelease.Load(chunk); err != nil {
			t.Fatal(err)
		}
	}
	for i, one := range []*State{state, reloaded(t, state), fromOlderRelease} {
		var names []string
		for s := range one.View(orders).All() {
			names = append(names, s.Partition.Topic)
		}
		end := one.View(orders).DeletedEnd(Lineage{Epochs: epochs(0, 0), End: 40})
		if want := []string{"orders", "renamed", "orders"}; !slices.Equal(names, want) || end != 10 {
			t.Errorf("state %d has the names %q and is deleted up to %d, want %q and 10", i, names, end, want)
		}
	}
}
