package assign

import (
	"cmp"
	"slices"
)

// Range gives each subscriber of a topic one contiguous range of its partitions. Topics with the
// same partition count and subscribers are split in the same way, as joins across topics require.
// Static members come first, ordered by instance id, so they keep their partitions when their
// member id changes.
func Range(members []Member, sizes Sizes) []Tasks {
	rank := make([]string, len(members))
	for i, m := range members {
		if m.Instance != "" {
			rank[i] = "0" + m.Instance
		} else {
			rank[i] = "1" + m.ID
		}
	}
	result := make([]Tasks, len(members))
	for _, p := range poolsOf(members) {
		order := p.members
		slices.SortFunc(order, func(a, b int) int { return cmp.Compare(rank[a], rank[b]) })
		for _, topic := range p.topics {
			rest := sizes.tasks(topic)
			for at := 0; len(rest) > 0; at++ {
				n := divideUp(len(rest), len(order)-at)
				result[order[at]] = append(result[order[at]], rest[:n]...)
				rest = rest[n:]
			}
		}
	}
	return sortAll(result)
}

func divideUp(a, b int) int { return (a + b - 1) / b }
