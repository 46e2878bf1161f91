package assign

// Simple is the assignor of share groups. Every partition gets a member, and every member a partition: if there are more members than
// partitions, all partitions are shared by the same number of them. With different subscriptions this holds for each topic.
func Simple(members []Member, sizes Sizes) []Tasks {
	if sameTopics(members) {
		return shareOut(members, sizes.tasks(members[0].Topics...))
	}
	result := make([]Tasks, len(members))
	for topic, indexes := range subscribers(members) {
		some := make([]Member, len(indexes))
		for at, i := range indexes {
			some[at].Had, _ = members[i].Had.Split(func(t Task) bool { return t.Set == topic })
		}
		for at, tasks := range shareOut(some, sizes.tasks(topic)) {
			result[indexes[at]] = append(result[indexes[at]], tasks...)
		}
	}
	return sortAll(result)
}

func shareOut(members []Member, tasks Tasks) []Tasks {
	return spread(members, tasks, divideUp(len(members), max(len(tasks), 1)))
}
