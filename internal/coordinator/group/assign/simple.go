package assign

// Simple is the assignor of share groups. Every partition gets a member, and every member gets a
// partition. If there are more members than partitions, each partition is shared by the same number
// of members. If subscriptions differ, these rules apply to each topic separately.
func Simple(members []Member, sizes Sizes) []Tasks {
	pools := poolsOf(members)
	if isOnePool(pools, members) {
		return shareOut(hadOf(members), pools[0].topics, sizes)
	}
	result := make([]Tasks, len(members))
	for _, p := range pools {
		had := make([]Tasks, len(p.members))
		for _, topic := range p.topics {
			for at, i := range p.members {
				had[at] = members[i].Had.ofSet(topic)
			}
			for at, tasks := range shareOut(had, []string{topic}, sizes) {
				i := p.members[at]
				result[i] = append(result[i], tasks...)
			}
		}
	}
	return sortAll(result)
}

func shareOut(had []Tasks, topics []string, sizes Sizes) []Tasks {
	partitions := 0
	for _, topic := range topics {
		partitions += int(sizes[topic])
	}
	return spread(had, topics, sizes, divideUp(len(had), max(partitions, 1)))
}
