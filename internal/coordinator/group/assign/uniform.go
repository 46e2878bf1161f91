package assign

import (
	"cmp"
	"maps"
	"slices"
)

// Uniform gives each partition to one subscriber, and moves few. In the result no member has a partition that a subscriber with at least
// two fewer could take.
func Uniform(members []Member, sizes Sizes) []Tasks {
	if sameTopics(members) {
		return spread(members, sizes.tasks(members[0].Topics...), 1)
	}
	u := uniform{owner: map[Task]int{}, load: make([]int, len(members))}
	for i, m := range members {
		for _, t := range m.Had {
			_, subscribed := slices.BinarySearch(m.Topics, t.Set)
			if _, taken := u.owner[t]; subscribed && !taken && t.Partition >= 0 && t.Partition < sizes[t.Set] {
				u.give(t, i)
			}
		}
	}
	of := subscribers(members)
	// Topics with few subscribers come first, because they leave the least choice.
	topics := slices.SortedFunc(maps.Keys(of), func(a, b string) int { return cmp.Or(len(of[a])-len(of[b]), cmp.Compare(a, b)) })
	for _, topic := range topics {
		u.fill(sizes.tasks(topic), of[topic])
	}
	for moved := true; moved; { // ends, because each move lowers the sum of the squares of the loads
		moved = false
		for _, topic := range topics {
			moved = u.level(sizes.tasks(topic), of[topic]) || moved
		}
	}
	result := make([]Tasks, len(members))
	for t, i := range u.owner {
		result[i] = append(result[i], t)
	}
	return sortAll(result)
}

// uniform is an assignment in progress for members with different subscriptions.
type uniform struct {
	owner map[Task]int
	load  []int
}

func (u *uniform) give(t Task, member int) {
	u.owner[t] = member
	u.load[member]++
}

func (u *uniform) loadOf(member int) int { return u.load[member] }

// fill assigns the partitions of a topic that have no owner.
func (u *uniform) fill(tasks Tasks, members []int) {
	idle := newQueue(members, u.loadOf)
	for _, t := range tasks {
		if _, taken := u.owner[t]; !taken {
			i := idle.pop()
			u.give(t, i)
			idle.push(i)
		}
	}
}

// level moves partitions of a topic from the busiest members to the idlest.
func (u *uniform) level(tasks Tasks, members []int) (moved bool) {
	held := map[int]Tasks{}
	for _, t := range tasks {
		held[u.owner[t]] = append(held[u.owner[t]], t)
	}
	q := newQueue(members, u.loadOf)
	for len(q.members) > 1 {
		busiest := q.members[len(q.members)-1]
		q.members = q.members[:len(q.members)-1]
		if u.load[busiest] < u.load[q.members[0]]+2 {
			break
		}
		if last := len(held[busiest]) - 1; last >= 0 {
			idlest := q.pop()
			u.give(held[busiest][last], idlest)
			u.load[busiest]--
			held[busiest], moved = held[busiest][:last], true
			q.push(idlest)
			q.push(busiest)
		}
	}
	return moved
}
