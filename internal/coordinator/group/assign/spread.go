package assign

import (
	"cmp"
	"slices"
)

// spread gives each of the sorted tasks to as many members as copies says. All members get about the same number, and keep as many as
// they can of those that they had.
func spread(members []Member, tasks Tasks, copies int) []Tasks {
	result := make([]Tasks, len(members))
	holders := make(map[Task][]int, len(tasks))
	q := newQuota(len(tasks)*copies, len(members))
	all := make([]int, len(members))
	for i, m := range members {
		all[i] = i
		for _, t := range byPartition(m.Had) {
			if tasks.Has(t) && len(holders[t]) < copies && q.grants(len(result[i])) {
				result[i], holders[t] = append(result[i], t), append(holders[t], i)
			}
		}
	}
	idle := newQueue(all, func(i int) int { return len(result[i]) })
	for _, t := range tasks {
		var taken []int
		for missing := copies - len(holders[t]); missing > 0; {
			i := idle.pop()
			if taken = append(taken, i); !slices.Contains(holders[t], i) {
				result[i] = append(result[i], t)
				missing--
			}
		}
		for _, i := range taken {
			idle.push(i)
		}
	}
	return sortAll(result)
}

// byPartition orders tasks so that a member who must give up the last ones gives up some of each topic.
func byPartition(ts Tasks) Tasks {
	return slices.SortedStableFunc(slices.Values(ts), func(a, b Task) int { return cmp.Compare(a.Partition, b.Partition) })
}

// quota divides tasks evenly: every member gets each, and the first members that ask for one more get the extra ones.
type quota struct{ each, extra int }

func newQuota(tasks, members int) quota { return quota{tasks / members, tasks % members} }

// grants reports whether a member with this load may have another task. If so, the caller must give it one.
func (q *quota) grants(load int) bool {
	if load == q.each && q.extra > 0 {
		q.extra--
		return true
	}
	return load < q.each
}

// queue has indexes of members, the lowest load first. The load of a member must not change while it is in the queue.
type queue struct {
	members []int
	compare func(a, b int) int
}

func newQueue(members []int, load func(int) int) *queue {
	compare := func(a, b int) int { return cmp.Or(load(a)-load(b), a-b) }
	return &queue{slices.SortedFunc(slices.Values(members), compare), compare}
}

func (q *queue) pop() int {
	first := q.members[0]
	q.members = q.members[1:]
	return first
}

func (q *queue) push(member int) {
	at, _ := slices.BinarySearchFunc(q.members, member, q.compare)
	q.members = slices.Insert(q.members, at, member)
}
