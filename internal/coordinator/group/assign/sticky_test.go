package assign

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// bestByScan chooses the thread for another replica of a task by scanning all threads. It is the
// reference against which loadTree.best is tested.
func bestByScan(threads []Thread, loads []int, holders []holder) candidate {
	tasks, sizes := map[string]int{}, map[string]int{}
	for i, th := range threads {
		tasks[th.Process] += loads[i]
		sizes[th.Process]++
	}
	best := candidate{thread: noThread}
	for i, th := range threads {
		if slices.ContainsFunc(holders, func(h holder) bool { return threads[h.thread].Process == th.Process }) {
			continue
		}
		shared := 0
		for tag, value := range th.Tags {
			if slices.ContainsFunc(holders, func(h holder) bool { return threads[h.thread].Tags[tag] == value }) {
				shared++
			}
		}
		if best.thread == noThread {
			best = candidate{i, shared}
		}
		p, q := th.Process, threads[best.thread].Process
		if cmp.Or(shared-best.sharedTags, loads[i]-loads[best.thread], tasks[p]*sizes[q]-tasks[q]*sizes[p]) < 0 {
			best = candidate{i, shared}
		}
	}
	return best
}

func TestLoadTreeFindsTheThreadThatAScanFinds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var threads []Thread
		tags := rapid.IntRange(0, 3).Draw(t, "tags")
		for p := range rapid.IntRange(1, 12).Draw(t, "processes") {
			th := Thread{
				Process: fmt.Sprint(p), Tags: rapid.SliceOfN(rapid.SampledFrom([]string{"", "a", "b", "c"}), tags, tags).Draw(t, "values"),
			}
			threads = append(threads, slices.Repeat([]Thread{th}, rapid.IntRange(1, 3).Draw(t, "threads"))...)
		}
		tree := newLoadTree(threads)
		loads := make([]int, len(threads))
		anyThread := rapid.IntRange(0, len(threads)-1)
		for range 30 {
			thread := anyThread.Draw(t, "thread")
			change := rapid.IntRange(-min(loads[thread], 1), 2).Draw(t, "change")
			loads[thread] += change
			tree.add(thread, change)
			var holders []holder
			for _, thread := range rapid.SliceOfN(anyThread, 0, 3).Draw(t, "holders") {
				holders = append(holders, holder{thread: thread})
			}
			want := bestByScan(threads, loads, holders)
			if got := tree.best(holders); got != want {
				t.Fatalf("got %+v, want %+v", got, want)
			}
			if want.thread == noThread {
				continue
			}
			if shared, allowed := tree.sharedTags(want.thread, holders); shared != want.sharedTags || !allowed {
				t.Fatalf("%+v shares %d tags, allowed %v", want, shared, allowed)
			}
		}
	})
}

// tagLayouts lists ways to assign rack tags. Each function returns the tags of process number p.
var tagLayouts = map[string]func(p int) []string{
	"no tags":            func(int) []string { return nil },
	"missing tags":       func(int) []string { return []string{"", ""} },
	"two zones":          func(p int) []string { return []string{fmt.Sprint(p % 2)} },
	"hosts and zones":    func(p int) []string { return []string{fmt.Sprint(p), fmt.Sprint(p % 3)} },
	"one remote process": func(p int) []string { return []string{fmt.Sprint(p), fmt.Sprint(p == 0)} },
}

func threadsWith(count int, tagsOf func(p int) []string) []Thread {
	threads := make([]Thread, count)
	for p := range threads {
		threads[p] = Thread{Process: fmt.Sprint(p), Tags: tagsOf(p), Ready: func(Task) bool { return false }}
	}
	return threads
}

func TestAStandbyIsFoundWithoutLookingAtAllProcesses(t *testing.T) {
	const processes, tasks, mostVisits = 2000, 4000, 30
	for name, tagsOf := range tagLayouts {
		tree := newLoadTree(threadsWith(processes, tagsOf))
		visits := 0
		for range tasks {
			var holders []holder
			for range 3 {
				s := tree.search(holders)
				holders = append(holders, holder{thread: s.best.thread})
				tree.add(s.best.thread, 1)
				visits += s.visits
			}
		}
		if average := visits / (3 * tasks); average > mostVisits {
			t.Errorf("%s: a search visits %d nodes, want at most %d", name, average, mostVisits)
		}
	}
}

func TestATaskRunsWhereItsBestStateIsUntilItsNewProcessIsReady(t *testing.T) {
	task := Task{Set: "s", Partition: 1}
	other := Task{Set: "s", Partition: 0}
	always := func(Task) bool { return true }
	never := func(Task) bool { return false }
	for _, c := range []struct {
		what    string
		threads []Thread
		want    string
	}{
		{"the owner is gone, and a busy process has a standby", []Thread{
			{Process: "a", Had: Tasks{other, task.As(Standby)}, Ready: never},
			{Process: "b", Ready: never},
		}, "[[{s 0 0} {s 1 0}] [{s 1 2}]]"},
		{"the owner is gone in the middle of a warm-up", []Thread{
			{Process: "a", Had: Tasks{other, task.As(Standby)}, Ready: always},
			{Process: "b", Had: Tasks{task.As(Warmup)}, Ready: never},
		}, "[[{s 0 0} {s 1 0}] [{s 1 2}]]"},
		{"the owner is gone, and only the warm-up has state", []Thread{
			{Process: "a", Had: Tasks{other}, Ready: never},
			{Process: "b", Had: Tasks{task.As(Warmup)}, Ready: never},
		}, "[[{s 0 0}] [{s 1 0}]]"},
		{"another thread of the new process has caught up", []Thread{
			{Process: "a", Had: Tasks{other, task}, Ready: never},
			{Process: "b", Stored: Tasks{task}, Ready: never},
			{Process: "b", Had: Tasks{{Set: "t"}, task.As(Standby)}, Ready: always},
		}, "[[{s 0 0}] [{s 1 0}] [{t 0 0}]]"},
	} {
		app := Application{Sizes: Sizes{"s": 2, "t": int32(len(c.threads) - 2)}, Stateful: map[string]bool{"s": true}, Warmups: 2}
		if got := fmt.Sprint(Sticky(c.threads, app)); got != c.want {
			t.Errorf("%s: got %s, want %s", c.what, got, c.want)
		}
	}
}

// BenchmarkSticky assigns 100,000 tasks with two standbys each, after the number of threads has
// doubled.
func BenchmarkSticky(b *testing.B) {
	app := Application{Sizes: Sizes{}, Stateful: map[string]bool{}, Standbys: 2, Warmups: 2}
	for i := range 100 {
		app.Sizes[fmt.Sprint(i)] = 1000
		app.Stateful[fmt.Sprint(i)] = true
	}
	for _, count := range []int{2, 2000} {
		for name, tagsOf := range tagLayouts {
			b.Run(fmt.Sprint(count, " threads, ", name), func(b *testing.B) {
				threads := threadsWith(count, tagsOf)
				for i, tasks := range Sticky(threads[:count/2], app) {
					threads[i].Had = tasks
				}
				for b.Loop() {
					Sticky(threads, app)
				}
			})
		}
	}
}
