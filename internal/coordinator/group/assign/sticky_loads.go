package assign

import (
	"cmp"
	"container/heap"
	"slices"
)

const noThread = -1

// loadTree counts the tasks of each Kafka Streams thread, and finds the best thread for another
// task without visiting all threads.
//
// The tree has one level for each rack tag, then a level of processes, then a level of threads. An
// example path is region, zone, process, thread. The tags with the fewest values are at the top, so
// that a search can rule out many processes in one step.
//
// Each node keeps its children in a heap, ordered by the least loaded thread below each child.
type loadTree struct {
	root      *loadNode
	leaves    []*loadNode // indexed by thread
	processes int
	tags      int
}

type loadNode struct {
	tree     *loadTree
	parent   *loadNode
	children []*loadNode
	position int // index in parent.children
	least    int // the least loaded thread at or below this node

	// If this node groups processes by a rack tag such as "zone", value is the tag's value.
	value          string
	isProcess      bool
	threads, tasks int // counts, maintained only in the nodes of processes and threads
}

func newLoadTree(threads []Thread) *loadTree {
	t := &loadTree{leaves: make([]*loadNode, len(threads))}
	t.root = &loadNode{tree: t}
	type branch struct {
		parent *loadNode
		value  string
	}
	branches := map[branch]*loadNode{}
	processes := map[string]*loadNode{}
	tags := tagsByValues(threads)
	for i, th := range threads {
		if processes[th.Process] == nil {
			node := t.root
			for _, tag := range tags {
				b := branch{node, th.Tags[tag]}
				if branches[b] == nil {
					branches[b] = node.addChild(&loadNode{value: b.value})
				}
				node = branches[b]
			}
			processes[th.Process] = node.addChild(&loadNode{isProcess: true})
		}
		processes[th.Process].threads++
		t.leaves[i] = processes[th.Process].addChild(&loadNode{least: i})
	}
	t.processes = len(processes)
	t.tags = len(tags)
	t.root.order()
	return t
}

// tagsByValues returns the indexes of the rack tags, sorted by their number of distinct values,
// ascending.
func tagsByValues(threads []Thread) []int {
	var tags, counts []int
	for tag := range threads[0].Tags {
		values := map[string]bool{}
		for _, th := range threads {
			values[th.Tags[tag]] = true
		}
		tags = append(tags, tag)
		counts = append(counts, len(values))
	}
	slices.SortStableFunc(tags, func(a, b int) int { return cmp.Compare(counts[a], counts[b]) })
	return tags
}

func (n *loadNode) addChild(child *loadNode) *loadNode {
	child.tree = n.tree
	child.parent = n
	child.position = len(n.children)
	n.children = append(n.children, child)
	return child
}

// order initializes the heaps of n and all its descendants.
func (n *loadNode) order() {
	if len(n.children) == 0 {
		return
	}
	for _, child := range n.children {
		child.order()
	}
	heap.Init(n)
	n.least = n.children[0].least
}

func (n *loadNode) Len() int { return len(n.children) }

func (n *loadNode) Less(i, j int) bool {
	return n.tree.compare(n.children[i].least, n.children[j].least) < 0
}

func (n *loadNode) Swap(i, j int) {
	n.children[i], n.children[j] = n.children[j], n.children[i]
	n.children[i].position = i
	n.children[j].position = j
}

func (n *loadNode) Push(any) { panic("assign: the children of a node do not change") }

func (n *loadNode) Pop() any { panic("assign: the children of a node do not change") }

// of returns the number of tasks of a thread.
func (t *loadTree) of(thread int) int { return t.leaves[thread].tasks }

func (t *loadTree) sameProcess(a, b int) bool { return t.leaves[a].parent == t.leaves[b].parent }

// compare orders threads by their number of tasks. Ties are broken by the average load in each
// thread's process, and then by the thread index.
func (t *loadTree) compare(a, b int) int {
	x, y := t.leaves[a], t.leaves[b]
	if x.tasks != y.tasks {
		return x.tasks - y.tasks
	}
	return cmp.Or(cmp.Compare(int64(x.parent.tasks)*int64(y.parent.threads), int64(y.parent.tasks)*int64(x.parent.threads)), a-b)
}

// add changes a thread's task count by the given amount, and restores the heap order from that
// thread up to the root. The other threads of its process keep their relative order, because the
// process's new load affects them all equally.
func (t *loadTree) add(thread, tasks int) {
	leaf := t.leaves[thread]
	leaf.tasks += tasks
	leaf.parent.tasks += tasks
	for n := leaf; n.parent != nil; n = n.parent {
		heap.Fix(n.parent, n.position)
		n.parent.least = n.parent.children[0].least
	}
}

// sharedTags counts the rack tags that a Kafka Streams thread has in common with any of holders,
// the threads that already have a task. The boolean result is false if one of them runs in the same
// process, which rules the thread out.
func (t *loadTree) sharedTags(thread int, holders []holder) (shared int, allowed bool) {
	process := t.leaves[thread].parent
	if t.isHeld(process, 0, holders) {
		return 0, false
	}
	n := process
	for height := 1; height <= t.tags; height++ {
		n = n.parent
		if t.isHeld(n, height, holders) {
			shared++
		}
	}
	return shared, true
}

// isHeld reports whether tree node n matches one of the holders, the threads that already have a
// task. A node for a process matches if a holder runs in that process. A node for a rack tag value
// matches if a holder has that value. The height argument is the number of levels from n down to
// the processes.
func (t *loadTree) isHeld(n *loadNode, height int, holders []holder) bool {
	for _, h := range holders {
		other := t.leaves[h.thread].parent
		for range height {
			other = other.parent
		}
		if other == n || !n.isProcess && other.value == n.value {
			return true
		}
	}
	return false
}

// candidate is a thread that could get a task.
type candidate struct{ thread, sharedTags int }

// best chooses a thread for another replica of a task. holders are the threads that already have
// the task. It prefers the thread that shares the fewest rack tags with them, and then the least
// loaded thread. The result is noThread if every process already has the task.
func (t *loadTree) best(holders []holder) candidate {
	if len(holders) == 0 {
		return candidate{thread: t.root.least}
	}
	return t.search(holders).best
}

func (t *loadTree) search(holders []holder) loadSearch {
	s := loadSearch{tree: t, holders: holders, best: candidate{thread: noThread}}
	s.visit(t.root, 0, t.tags, 0)
	return s
}

type loadSearch struct {
	tree    *loadTree
	holders []holder
	best    candidate
	visits  int // the cost of the search, for tests
}

// visit searches part of the tree for the best Kafka Streams thread for a task, and updates s.best.
// It covers parent.children[position] and the entries below that one in the heap.
//
// The best thread shares the fewest rack tags with the threads that already have the task. Ties go
// to the lower load. The shared argument is a lower bound on the shared tags of all threads below
// parent. It lets the search skip subtrees that cannot beat s.best.
func (s *loadSearch) visit(parent *loadNode, position, height, shared int) {
	if position >= len(parent.children) {
		return
	}
	s.visits++
	n := parent.children[position]
	if s.best.thread != noThread && cmp.Or(shared-s.best.sharedTags, s.tree.compare(n.least, s.best.thread)) >= 0 {
		return
	}
	switch held := s.tree.isHeld(n, height, s.holders); {
	case n.isProcess && held:
	case n.isProcess:
		s.best = candidate{n.least, shared}
	case held:
		s.visit(n, 0, height-1, shared+1)
	default:
		s.visit(n, 0, height-1, shared)
	}
	s.visit(parent, 2*position+1, height, shared)
	s.visit(parent, 2*position+2, height, shared)
}
