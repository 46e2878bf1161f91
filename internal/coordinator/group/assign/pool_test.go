package assign

import (
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func sameTopics(members []Member) bool {
	return !slices.ContainsFunc(members, func(m Member) bool { return !slices.Equal(m.Topics, members[0].Topics) })
}

// subscribers returns, for each topic, the indexes of the members that subscribe to it.
func subscribers(members []Member) map[string][]int {
	of := map[string][]int{}
	for i, m := range members {
		for _, topic := range m.Topics {
			of[topic] = append(of[topic], i)
		}
	}
	return of
}

var partitionAssignors = map[string]func([]Member, Sizes) []Tasks{"uniform": Uniform, "range": Range, "simple": Simple}

func TestResultDoesNotDependOnSharedSlices(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		members := drawMembers(t)
		sizes := drawSizes(t)
		shared := slices.Clone(members)
		for i := range shared {
			first := slices.IndexFunc(members, func(m Member) bool { return slices.Equal(m.Topics, members[i].Topics) })
			shared[i].Topics = members[first].Topics
		}
		for name, assignor := range partitionAssignors {
			got := assignor(shared, sizes)
			want := assignor(members, sizes)
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("%s gives %v with shared subscriptions, want %v", name, got, want)
			}
		}
	})
}

// If the coordinator fails while it writes a target assignment, the log has a mix of the old and
// the new one. A partition may then have two owners. The assignor must give it to exactly one.
func TestUniformGivesAPartitionThatTwoHadToOne(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		members := drawMembers(t)
		sizes := drawSizes(t)
		members[0].Had = sizes.tasks("a", "b", "c")
		for task, who := range holders(t, members, sizes, Uniform(members, sizes)) {
			if len(who) != 1 {
				t.Fatalf("%v is with %v, want one member", task, who)
			}
		}
	})
}

func TestWithoutIsTheDifference(t *testing.T) {
	task := rapid.Custom(func(t *rapid.T) Task {
		return Task{
			rapid.SampledFrom([]string{"a", "b"}).Draw(t, "set"),
			rapid.Int32Range(0, 3).Draw(t, "partition"), Role(rapid.IntRange(0, 2).Draw(t, "role")),
		}
	})
	rapid.Check(t, func(t *rapid.T) {
		tasks := Tasks(rapid.SliceOf(task).Draw(t, "tasks")).Sorted()
		others := Tasks(rapid.SliceOf(task).Draw(t, "others")).Sorted()
		_, want := tasks.Split(others.Has)
		if got := tasks.Without(others); !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}

// largeGroups contains generators for groups with n members and, in most cases, about 10*n
// partitions. The first member initially owns every partition that it subscribes to.
var largeGroups = map[string]func(n int) ([]Member, Sizes){
	"same topics": func(n int) ([]Member, Sizes) {
		return largeGroup(n, n, 10, func(_ int, all []string) []string { return all })
	},
	"two subscriptions": func(n int) ([]Member, Sizes) {
		return largeGroup(n, n, 10, func(i int, all []string) []string { return all[i%2:] })
	},
	"chain": func(n int) ([]Member, Sizes) {
		return largeGroup(n, n+1, 10, func(i int, all []string) []string { return all[i : i+2] })
	},
	"one large topic": func(n int) ([]Member, Sizes) {
		return largeGroup(n, 2, 5*n, func(i int, all []string) []string { return all[i%2:] })
	},
	"one partition": func(n int) ([]Member, Sizes) {
		return largeGroup(n, 1, 1, func(_ int, all []string) []string { return all })
	},
}

func largeGroup(n, topics, partitions int, subscription func(member int, all []string) []string) ([]Member, Sizes) {
	sizes := Sizes{}
	var all []string
	for i := range topics {
		all = append(all, fmt.Sprintf("%016d", i))
		sizes[all[i]] = int32(partitions)
	}
	members := make([]Member, n)
	for i := range members {
		members[i] = Member{ID: fmt.Sprint(i), Topics: subscription(i, all)}
	}
	members[0].Had = sizes.tasks(members[0].Topics...)
	return members, sizes
}

// isQuadratic reports whether the assignment gives every member a share of every topic, so that its
// size alone is quadratic.
func isQuadratic(assignor, group string) bool {
	return assignor == "simple" && group == "two subscriptions"
}

func TestMemoryIsLinear(t *testing.T) {
	for name, assignor := range partitionAssignors {
		for shape, build := range largeGroups {
			if isQuadratic(name, shape) {
				continue
			}
			allocated := func(n int) uint64 {
				members, sizes := build(n)
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				assignor(members, sizes)
				runtime.ReadMemStats(&after)
				return after.TotalAlloc - before.TotalAlloc
			}
			small := allocated(100)
			large := allocated(1000)
			if large > 25*small {
				t.Errorf("%s, %s: 100 members take %d bytes and 1,000 take %d, want at most 25 times as many", name, shape, small, large)
			}
		}
	}
}

func BenchmarkPartitionAssignors(b *testing.B) {
	for name, assignor := range partitionAssignors {
		for shape, build := range largeGroups {
			if isQuadratic(name, shape) {
				continue
			}
			for _, n := range []int{1000, 10_000} {
				b.Run(fmt.Sprintf("%s/%s/%d", name, shape, n), func(b *testing.B) {
					members, sizes := build(n)
					for b.Loop() {
						assignor(members, sizes)
					}
				})
			}
		}
	}
}
