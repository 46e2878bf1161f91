package assign

import (
	"cmp"
	"maps"
	"slices"
)

// Thread is a member of a streams group. The threads of one process share a state directory.
type Thread struct {
	Process string
	Tags    []string // its values of the tags over which standby tasks are spread
	Had     Tasks    // in the previous assignment
	Stored  Tasks    // it has state of these tasks on disk
	// Ready reports whether it may take over a running task without a warm-up.
	Ready func(Task) bool
}

// Application is what a streams group runs.
type Application struct {
	Sizes    Sizes
	Stateful map[string]bool // by subtopology
	Standbys int             // for each stateful task
	Warmups  int             // at most, in the whole group; 0: tasks move at once
}

// Sticky gives each task to one thread, evenly, and where its state is if possible. A running task with state moves to another process
// only when that is ready; until then it is a warm-up task there. No process gets a task twice.
func Sticky(threads []Thread, app Application) []Tasks {
	if len(threads) == 0 {
		return nil
	}
	s := sticky{Application: app, threads: threads, result: make([]Tasks, len(threads)), holders: map[Task][]int{}, process: make([]*process, len(threads))}
	byID := map[string]*process{}
	for i, th := range threads {
		if byID[th.Process] == nil {
			byID[th.Process] = &process{}
		}
		s.process[i] = byID[th.Process]
		s.process[i].threads++
	}
	all := app.Sizes.tasks(slices.Sorted(maps.Keys(app.Sizes))...)
	stateful, stateless := all.Split(func(t Task) bool { return app.Stateful[t.Set] })
	s.keepActive(all)
	for _, t := range slices.Concat(stateful, stateless) {
		if len(s.holders[t]) == 0 {
			s.give(t, s.best(t, s.compareLoad))
		}
	}
	if app.Warmups > 0 {
		s.warmUp()
	}
	s.addStandbys(stateful, len(all), min(app.Standbys, len(byID)-1))
	return sortAll(s.result)
}

type sticky struct {
	Application
	threads []Thread
	process []*process // of each thread
	result  []Tasks
	holders map[Task][]int // in any role; the key has the role Active
}

type process struct{ threads, tasks int }

func (s *sticky) give(t Task, i int) {
	s.result[i] = append(s.result[i], t)
	s.holders[t.As(Active)] = append(s.holders[t.As(Active)], i)
	s.process[i].tasks++
}

// keepActive makes tasks active where their state is, as far as the quota allows. A warm-up comes first: it is a move that has begun.
func (s *sticky) keepActive(all Tasks) {
	q := newQuota(len(all), len(s.threads))
	keep := func(t Task, i int) {
		if all.Has(t) && len(s.holders[t]) == 0 && q.grants(len(s.result[i])) {
			s.give(t, i)
		}
	}
	for _, role := range []Role{Warmup, Active, Standby} {
		for i, th := range s.threads {
			for _, t := range byPartition(th.Had) {
				if t.Role == role {
					keep(t.As(Active), i)
				}
			}
		}
	}
	for i, th := range s.threads {
		for _, t := range th.Stored {
			keep(t, i)
		}
	}
}

func (s *sticky) compareLoad(a, b int) int {
	p, q := s.process[a], s.process[b]
	return cmp.Or(len(s.result[a])-len(s.result[b]), p.tasks*q.threads-q.tasks*p.threads)
}

// best returns the first thread in the order of compare whose process does not have the task, or -1.
func (s *sticky) best(t Task, compare func(a, b int) int) int {
	best, holders := -1, s.holders[t]
	for i := range s.threads {
		if !slices.ContainsFunc(holders, func(h int) bool { return s.process[h] == s.process[i] }) && (best < 0 || compare(i, best) < 0) {
			best = i
		}
	}
	return best
}

// warmUp takes back the moves whose new process is not ready. Warm-ups that have begun go on, before new ones begin.
func (s *sticky) warmUp() {
	left := s.Warmups
	for _, begun := range []bool{true, false} {
		for from, th := range s.threads {
			for _, t := range th.Had {
				if !s.Stateful[t.Set] || len(s.holders[t]) != 1 { // also skips the roles other than Active
					continue
				}
				to := s.holders[t][0]
				if s.process[to] == s.process[from] || s.threads[to].Ready(t) || s.threads[to].Had.Has(t.As(Warmup)) != begun {
					continue
				}
				s.result[to], s.holders[t] = slices.DeleteFunc(s.result[to], func(u Task) bool { return u == t }), nil
				s.process[to].tasks--
				s.give(t, from)
				if left > 0 {
					s.give(t.As(Warmup), to)
					left--
				}
			}
		}
	}
}

// addStandbys prefers threads with other tags than those that have the task, then threads that had it and have room, then idle ones.
func (s *sticky) addStandbys(stateful Tasks, active, copies int) {
	most := divideUp(active+copies*len(stateful), len(s.threads))
	for range copies {
		for _, t := range stateful {
			cost := func(i int) int {
				had := s.threads[i].Had
				if (had.Has(t) || had.Has(t.As(Standby))) && len(s.result[i]) < most {
					return 2 * s.sharedTags(t, i)
				}
				return 2*s.sharedTags(t, i) + 1
			}
			if i := s.best(t, func(a, b int) int { return cmp.Or(cost(a)-cost(b), s.compareLoad(a, b)) }); i >= 0 {
				s.give(t.As(Standby), i)
			}
		}
	}
}

// sharedTags counts the tags that a thread has in common with those that have the task.
func (s *sticky) sharedTags(t Task, i int) (n int) {
	for k, value := range s.threads[i].Tags {
		if slices.ContainsFunc(s.holders[t], func(h int) bool { return s.threads[h].Tags[k] == value }) {
			n++
		}
	}
	return n
}
