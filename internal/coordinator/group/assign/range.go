package assign

import (
	"cmp"
	"slices"
)

// Range cuts each topic into one range for each subscriber. Topics of the same size and with the same subscribers are cut alike, so that
// a member can join them. Static members come first, by instance id: they keep their ranges when their member id changes.
func Range(members []Member, sizes Sizes) []Tasks {
	rank := make([]string, len(members))
	for i, m := range members {
		if rank[i] = "1" + m.ID; m.Instance != "" {
			rank[i] = "0" + m.Instance
		}
	}
	result := make([]Tasks, len(members))
	for topic, order := range subscribers(members) {
		slices.SortFunc(order, func(a, b int) int { return cmp.Compare(rank[a], rank[b]) })
		rest := sizes.tasks(topic)
		for at, i := range order {
			n := divideUp(len(rest), len(order)-at)
			result[i], rest = append(result[i], rest[:n]...), rest[n:]
		}
	}
	return sortAll(result)
}

func divideUp(a, b int) int { return (a + b - 1) / b }
