package assign

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func drawSizes(t *rapid.T) Sizes {
	size := rapid.Int32Range(0, 12)
	return Sizes{"a": size.Draw(t, "a"), "b": size.Draw(t, "b"), "c": size.Draw(t, "c")}
}

// drawMembers returns members with random subscriptions and previous assignments. These may include
// partitions that no longer exist.
func drawMembers(t *rapid.T) []Member {
	members, same := make([]Member, rapid.IntRange(1, 9).Draw(t, "members")), rapid.Bool().Draw(t, "same")
	for i := range members {
		members[i] = Member{
			ID: fmt.Sprint(i), Topics: slices.DeleteFunc([]string{"a", "b", "c"}, func(string) bool {
				return !same && rapid.Bool().Draw(t, "not")
			}),
		}
	}
	for _, task := range drawSizes(t).tasks("a", "b", "c") {
		m := &members[rapid.IntRange(0, len(members)-1).Draw(t, "had")]
		m.Had = append(m.Had, task)
	}
	return members
}

// holders checks that every subscribed partition is assigned, and only to members that subscribe to
// it. It returns the indexes of the members that have each partition.
func holders(t *rapid.T, members []Member, sizes Sizes, result []Tasks) map[Task][]int {
	of := map[Task][]int{}
	for i, tasks := range result {
		for _, task := range tasks {
			of[task] = append(of[task], i)
			if !sizes.tasks(members[i].Topics...).Has(task) {
				t.Fatalf("member %d got %v", i, task)
			}
		}
	}
	if want := sizes.tasks(slices.Collect(maps.Keys(subscribers(members)))...); len(of) != len(want) {
		t.Fatalf("%d of %d partitions are assigned", len(of), len(want))
	}
	return of
}

// mostKept computes, in a simple way, how many tasks can stay with their previous owners in a
// balanced assignment. The maximum is reached if the members that had the most tasks get the larger
// shares.
func mostKept(members []Member, tasks Tasks) (kept int) {
	var had []int
	for _, m := range members {
		valid, _ := m.Had.Split(tasks.Has)
		had = append(had, len(valid))
	}
	slices.Sort(had)
	for i, n := range had {
		kept += min(n, (len(tasks)+i)/len(members))
	}
	return kept
}

func TestUniformBalancesAndMovesFewPartitions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		members, sizes := drawMembers(t), drawSizes(t)
		result, kept := Uniform(members, sizes), 0
		for task, who := range holders(t, members, sizes, result) {
			for _, other := range subscribers(members)[task.Set] {
				if len(who) != 1 || len(result[other])+2 <= len(result[who[0]]) {
					t.Fatalf("%v is with %v, and member %d has less: %v", task, who, other, result)
				}
			}
			if members[who[0]].Had.Has(task) {
				kept++
			}
		}
		if want := mostKept(members, sizes.tasks(members[0].Topics...)); sameTopics(members) && kept != want {
			t.Fatalf("%d partitions stay, want %d", kept, want)
		}
		for i := range members {
			members[i].Had = result[i]
		}
		if again := Uniform(members, sizes); !reflect.DeepEqual(again, result) {
			t.Fatalf("without a change %v becomes %v", result, again)
		}
	})
}

func TestRangeAssignsContiguousPartitions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		members, sizes := drawMembers(t), drawSizes(t)
		of := holders(t, members, sizes, Range(members, sizes))
		for topic, order := range subscribers(members) {
			// Compute the expected owners in a simple way: assign the partitions round-robin, then
			// sort the owners.
			var want []int
			for p := range int(sizes[topic]) {
				want = append(want, order[p%len(order)])
			}
			slices.Sort(want)
			for p, task := range sizes.tasks(topic) {
				if !slices.Equal(of[task], want[p:p+1]) {
					t.Fatalf("%v is with %v, want %d", task, of[task], want[p])
				}
			}
		}
	})
}

func TestRangeFollowsInstanceIDs(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		members, sizes := drawMembers(t), drawSizes(t)
		static := slices.Clone(members)
		for i := range static {
			static[i].Instance, static[i].ID = members[i].ID, members[len(members)-1-i].ID
		}
		if got, want := Range(static, sizes), Range(members, sizes); !reflect.DeepEqual(got, want) {
			t.Fatalf("with other member ids: %v, want %v", got, want)
		}
	})
}

func TestSimpleCoversAllPartitionsAndMembers(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		members, sizes := drawMembers(t), drawSizes(t)
		result := Simple(members, sizes)
		of := holders(t, members, sizes, result)
		for task, who := range of {
			if want := divideUp(len(members), len(of)); sameTopics(members) && len(who) != want {
				t.Fatalf("%v is with %v, want %d members", task, who, want)
			}
		}
		for i, m := range members {
			if len(result[i]) == 0 && len(sizes.tasks(m.Topics...)) > 0 {
				t.Fatalf("member %d is idle: %v", i, result)
			}
		}
	})
}

// TestStickySettlesAfterItsWarmups runs the sticky assignor repeatedly on its own result. Within 30
// rounds, no warm-up tasks may be left.
func TestStickySettlesAfterItsWarmups(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		app := Application{
			drawSizes(t), map[string]bool{"a": true, "b": true},
			rapid.IntRange(0, 1).Draw(t, "standbys"), rapid.IntRange(0, 2).Draw(t, "warm-ups"),
		}
		var threads []Thread
		for i, m := range drawMembers(t) {
			threads = append(threads, Thread{Process: fmt.Sprint(i / 2), Tags: []string{fmt.Sprint(i / 2 % 2)}, Had: m.Had})
			threads[i].Ready = func(task Task) bool { return threads[i].Had.Has(task.As(Warmup)) }
		}
		for range 30 {
			for i, tasks := range Sticky(threads, app) {
				threads[i].Had = tasks
			}
			if checkSticky(t, threads, app) == 0 {
				return
			}
		}
		t.Fatalf("the warm-ups do not end: %v", threads)
	})
}

func checkSticky(t *rapid.T, threads []Thread, app Application) (warmups int) {
	of, loads := map[Task][]Thread{}, make([]int, len(threads))
	for i, th := range threads {
		for _, task := range th.Had {
			of[task] = append(of[task], th)
			if task.Role == Active {
				loads[i]++
			}
		}
	}
	for _, task := range app.Sizes.tasks("a", "b", "c") {
		active, standby, warm := of[task], of[task.As(Standby)], of[task.As(Warmup)]
		processes := map[string]bool{}
		for _, th := range slices.Concat(active, standby, warm) {
			processes[th.Process] = true
		}
		warmups += len(warm)
		if len(active) != 1 || len(processes) != 1+len(standby)+len(warm) {
			t.Fatalf("%v: active %v, standby %v, warm-up %v", task, active, standby, warm)
		}
		if app.Stateful[task.Set] && app.Standbys > 0 && len(threads) > 2 &&
			warm == nil && (len(standby) != 1 || standby[0].Tags[0] == active[0].Tags[0]) {
			t.Fatalf("%v has no standby in the other zone: %v", task, standby)
		}
	}
	if warmups > app.Warmups || warmups == 0 && slices.Max(loads) > slices.Min(loads)+1 {
		t.Fatalf("%d warm-ups, loads %v", warmups, loads)
	}
	return warmups
}
