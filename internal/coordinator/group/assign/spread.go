package assign

import (
	"cmp"
	"slices"
)

// spread assigns the partitions of the given topics, which must be sorted. All members get about
// the same number of partitions, and keep as many of their previous partitions as possible.
//   - had[i] is the previous assignment of member i.
//   - The copies argument is the number of different members that get each partition.
func spread(had []Tasks, topics []string, sizes Sizes, copies int) []Tasks {
	numbers := newNumbering(topics, sizes)
	result := make([]Tasks, len(had))
	keepers := make([][]int, numbers.count)
	q := newQuota(numbers.count*copies, len(had))
	for i, tasks := range had {
		if len(tasks) > q.each {
			tasks = byPartition(tasks)
		}
		for _, t := range tasks {
			number, exists := numbers.of(t)
			if exists && len(keepers[number]) < copies && q.grants(len(result[i])) {
				result[i] = append(result[i], t)
				keepers[number] = append(keepers[number], i)
			}
		}
	}
	idle := newQueue(indexes(len(had)), func(i int) int { return len(result[i]) })
	// taken holds the members already considered for the current task. They stay out of the queue
	// until the next task, so that no member gets a task twice.
	var taken []int
	for number, t := range sizes.tasks(topics...) {
		taken = taken[:0]
		for missing := copies - len(keepers[number]); missing > 0; {
			i := idle.pop()
			taken = append(taken, i)
			if _, keeps := slices.BinarySearch(keepers[number], i); !keeps {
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

// indexes returns the numbers from 0 to n-1.
func indexes(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}

// byPartition returns the tasks sorted by partition number. A member with too many tasks gives up
// those at the end of the list. With this order it loses a few partitions of every topic, instead
// of whole topics.
func byPartition(ts Tasks) Tasks {
	return slices.SortedStableFunc(slices.Values(ts), func(a, b Task) int { return cmp.Compare(a.Partition, b.Partition) })
}

// quota divides tasks evenly among members. For example, 10 tasks and 4 members give {each: 2,
// extra: 2}: every member may have 2 tasks, and the first 2 members that ask get a third.
type quota struct{ each, extra int }

func newQuota(tasks, members int) quota { return quota{tasks / members, tasks % members} }

// grants reports whether a member with the given number of tasks may get one more. A true result
// uses up quota, so the caller must then assign the task.
func (q *quota) grants(load int) bool {
	if load == q.each && q.extra > 0 {
		q.extra--
		return true
	}
	return load < q.each
}
