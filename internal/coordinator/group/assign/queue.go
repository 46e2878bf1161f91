package assign

import "container/heap"

// queue is a priority queue of member indexes, ordered by load and then by index. A member's load
// is read only when the member is added.
type queue struct {
	entries queueEntries
	load    func(member int) int
}

type queueEntry struct{ load, member int }

func newQueue(members []int, load func(int) int) *queue {
	q := &queue{entries: make(queueEntries, len(members)), load: load}
	for at, member := range members {
		q.entries[at] = queueEntry{load(member), member}
	}
	heap.Init(&q.entries)
	return q
}

func (q *queue) isEmpty() bool { return len(q.entries) == 0 }

func (q *queue) pop() int {
	first := q.entries[0].member
	last := len(q.entries) - 1
	q.entries[0] = q.entries[last]
	q.entries = q.entries[:last]
	heap.Fix(&q.entries, 0)
	return first
}

func (q *queue) push(member int) {
	q.entries = append(q.entries, queueEntry{q.load(member), member})
	heap.Fix(&q.entries, len(q.entries)-1)
}

// queueEntries implements heap.Interface. The queue does not use Push and Pop, because they
// allocate for each entry.
type queueEntries []queueEntry

func (e queueEntries) Len() int      { return len(e) }
func (e queueEntries) Swap(i, j int) { e[i], e[j] = e[j], e[i] }
func (e queueEntries) Less(i, j int) bool {
	if e[i].load != e[j].load {
		return e[i].load < e[j].load
	}
	return e[i].member < e[j].member
}

// Push implements heap.Interface.
func (e *queueEntries) Push(x any) { *e = append(*e, x.(queueEntry)) }

// Pop implements heap.Interface.
func (e *queueEntries) Pop() any {
	last := (*e)[len(*e)-1]
	*e = (*e)[:len(*e)-1]
	return last
}
