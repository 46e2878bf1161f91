package lists

import (
	"slices"
	"testing"
)

func TestDistinctKeepsFirstOccurrencesInOrder(t *testing.T) {
	if got := Distinct([]int{3, 1, 3, 2, 1}); !slices.Equal(got, []int{3, 1, 2}) {
		t.Errorf("got %v, want [3 1 2]", got)
	}
}

func TestFilterLeavesItsInputAlone(t *testing.T) {
	all := []int{1, 2, 3}
	odd := Filter(all, func(n int) bool { return n%2 == 1 })
	if !slices.Equal(odd, []int{1, 3}) || !slices.Equal(all, []int{1, 2, 3}) {
		t.Errorf("got %v of %v, want [1 3] of [1 2 3]", odd, all)
	}
}

func TestContainsFoldMatchesWholeWordsInAnyCase(t *testing.T) {
	for word, want := range map[string]bool{"STABLE": true, "Stab": false} {
		if got := ContainsFold([]string{"Empty", "Stable"}, word); got != want {
			t.Errorf("%s: got %t, want %t", word, got, want)
		}
	}
}

func TestFalseSortsBeforeTrue(t *testing.T) {
	got := []int{FalseFirst(false, true), FalseFirst(true, true), FalseFirst(true, false)}
	if !slices.Equal(got, []int{-1, 0, 1}) {
		t.Errorf("got %v, want [-1 0 1]", got)
	}
}
