package sorting

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSameOrderAsSlices(t *testing.T) {
	type item struct{ key, place int }
	byKey := func(a, b item) int { return a.key - b.key }
	random := rand.New(rand.NewPCG(1, 2))
	var items []item
	for n := range 200 {
		want := slices.SortedStableFunc(slices.Values(items), byKey)
		got := slices.Clone(items)
		if Stable(got, byKey); !slices.Equal(got, want) {
			t.Fatalf("Stable gives %v, want %v", got, want)
		}
		if got := Sorted(slices.Values(items), byKey); slices.CompareFunc(got, want, byKey) != 0 {
			t.Fatalf("Sorted gives %v, want the keys of %v", got, want)
		}
		items = append(items, item{random.IntN(20), n})
	}
}
