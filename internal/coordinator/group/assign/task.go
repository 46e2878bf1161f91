package assign

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"strings"
)

// Role is the way in which a member holds a task.
type Role int8

// The roles. Consumer and share groups only have Active.
const (
	Active  Role = iota // processes the records
	Standby             // keeps a copy of the state
	Warmup              // copies the state, to become Active when it has caught up
)

// Task is a partition of a topic, or of a subtopology in a streams group.
type Task struct {
	Set       string // the 16 bytes of the topic id, or the id of the subtopology
	Partition int32
	Role      Role
}

// As returns the same task in another role.
func (t Task) As(role Role) Task { return Task{t.Set, t.Partition, role} }

func (t Task) compare(u Task) int {
	switch {
	case t.Role != u.Role:
		return cmp.Compare(t.Role, u.Role)
	case t.Set != u.Set:
		return strings.Compare(t.Set, u.Set)
	}
	return cmp.Compare(t.Partition, u.Partition)
}

// Tasks is a list of tasks. [Tasks.Has] and [Tasks.Sets] require it to be sorted.
type Tasks []Task

// Add appends one task with the given role for each of the partitions. The set argument names their
// topic or subtopology.
func (ts Tasks) Add(set string, role Role, partitions []int32) Tasks {
	for _, p := range partitions {
		ts = append(ts, Task{set, p, role})
	}
	return ts
}

// Sorted sorts in place and removes duplicates.
func (ts Tasks) Sorted() Tasks {
	slices.SortFunc(ts, Task.compare)
	return slices.Compact(ts)
}

// Has reports whether t is in the list.
func (ts Tasks) Has(t Task) bool {
	_, found := slices.BinarySearchFunc(ts, t, Task.compare)
	return found
}

// HasInAnyRole reports whether t is in the list, whatever its role there.
func (ts Tasks) HasInAnyRole(t Task) bool {
	return ts.Has(t.As(Active)) || ts.Has(t.As(Standby)) || ts.Has(t.As(Warmup))
}

// ofSet returns the part of the list that contains the active tasks of one topic or subtopology.
func (ts Tasks) ofSet(set string) Tasks {
	from, _ := slices.BinarySearchFunc(ts, Task{Set: set}, Task.compare)
	to, _ := slices.BinarySearchFunc(ts, Task{Set: set, Partition: math.MaxInt32}, Task.compare)
	return ts[from:to]
}

// Without returns a new list of the tasks that are not among others. Both lists must be sorted.
func (ts Tasks) Without(others Tasks) (rest Tasks) {
	for i, t := range ts {
		if len(others) == 0 {
			return append(rest, ts[i:]...)
		}
		for len(others) > 0 && others[0].compare(t) < 0 {
			others = others[1:]
		}
		if len(others) == 0 || others[0] != t {
			rest = append(rest, t)
		}
	}
	return rest
}

// Split returns the tasks for which f is true, and the others.
func (ts Tasks) Split(f func(Task) bool) (yes, no Tasks) {
	for _, t := range ts {
		if f(t) {
			yes = append(yes, t)
		} else {
			no = append(no, t)
		}
	}
	return yes, no
}

// Sets yields each topic or subtopology in the list, together with its partitions that have the
// given role.
func (ts Tasks) Sets(role Role) iter.Seq2[string, []int32] {
	return func(yield func(string, []int32) bool) {
		var partitions []int32
		for i, t := range ts {
			if t.Role != role {
				continue
			}
			partitions = append(partitions, t.Partition)
			if i+1 == len(ts) || ts[i+1].Set != t.Set || ts[i+1].Role != role {
				if !yield(t.Set, partitions) {
					return
				}
				partitions = nil
			}
		}
	}
}

// Sizes maps each topic or subtopology, in the form of Task.Set, to its number of partitions.
type Sizes map[string]int32

// tasks returns an active task for each partition of the given topics or subtopologies.
func (s Sizes) tasks(sets ...string) (all Tasks) {
	for _, set := range sets {
		for p := range s[set] {
			all = append(all, Task{Set: set, Partition: p})
		}
	}
	return all
}

// Member is a member of a consumer or share group. Among members with the same load, an assignor
// gives a free partition to the member that comes first in its input.
type Member struct {
	ID       string
	Instance string // "" unless the member is static
	// Topics lists the ids of the subscribed topics, sorted, each as a string of 16 bytes.
	// Assignors are faster if members with equal subscriptions share one slice.
	Topics []string
	// Had lists the member's tasks in the previous assignment, sorted. Several members may list the
	// same task.
	Had Tasks
}

func hadOf(members []Member) []Tasks {
	had := make([]Tasks, len(members))
	for i, m := range members {
		had[i] = m.Had
	}
	return had
}

func sortAll(result []Tasks) []Tasks {
	for i := range result {
		result[i] = result[i].Sorted()
	}
	return result
}
