package assign

import (
	"maps"
	"slices"
)

// Thread is a member of a streams group. The threads of one process share a state directory.
type Thread struct {
	Process string
	// Tags contains the thread's value for each rack tag. Standby tasks are spread over different
	// values. The tags of a process are taken from its first thread.
	Tags   []string
	Had    Tasks // the thread's tasks in the previous assignment
	Stored Tasks // the tasks for which the thread has state on disk
	// Ready reports whether the thread may take over a running task without a warm-up. It must read
	// only immutable data.
	Ready func(Task) bool
}

// Application describes the tasks and the assignment settings of a streams group.
type Application struct {
	Sizes    Sizes
	Stateful map[string]bool // the subtopologies that have state stores
	Standbys int             // number of standby copies of each stateful task
	Warmups  int             // maximum number of warm-up tasks in the group; if 0, tasks move at once
}

// Sticky distributes the tasks evenly over the threads, and prefers threads that already have a
// task's state. A stateful task moves only when its new process has caught up; until then that
// process gets a warm-up copy. No process gets a task twice.
func Sticky(threads []Thread, app Application) []Tasks {
	if len(threads) == 0 {
		return nil
	}
	s := newSticky(threads, app)
	s.keepActive()
	for _, stateful := range []bool{true, false} {
		for i := range s.tasks {
			if t := &s.tasks[i]; t.stateful == stateful && len(t.holders) == 0 {
				s.give(t, Active, s.loads.best(nil).thread)
			}
		}
	}
	if app.Warmups > 0 {
		s.warmUp()
	}
	s.addStandbys()
	return s.result()
}

type sticky struct {
	Application
	threads []Thread
	loads   *loadTree
	tasks   []stickyTask   // all tasks, sorted by subtopology and partition
	first   map[string]int // index in tasks of each subtopology's first task
}

type stickyTask struct {
	Task     // always has the role Active
	stateful bool
	before   []holder // the task's holders in the previous assignment
	holders  []holder // the task's holders in the new assignment; the first is the active one
}

type holder struct {
	thread int
	role   Role
}

func newSticky(threads []Thread, app Application) *sticky {
	s := &sticky{Application: app, threads: threads, loads: newLoadTree(threads), first: map[string]int{}}
	sets := slices.Sorted(maps.Keys(app.Sizes))
	count := 0
	for _, set := range sets {
		s.first[set] = count
		count += int(app.Sizes[set])
	}
	s.tasks = make([]stickyTask, 0, count)
	for _, set := range sets {
		stateful := app.Stateful[set]
		for p := range app.Sizes[set] {
			s.tasks = append(s.tasks, stickyTask{Task: Task{Set: set, Partition: p}, stateful: stateful})
		}
	}
	for i, th := range threads {
		for _, had := range th.Had {
			if t := s.find(had); t != nil {
				t.before = append(t.before, holder{i, had.Role})
			}
		}
	}
	return s
}

// find returns the entry of t, or nil if the application has no such task.
func (s *sticky) find(t Task) *stickyTask {
	if t.Partition < 0 || t.Partition >= s.Sizes[t.Set] {
		return nil
	}
	return &s.tasks[s.first[t.Set]+int(t.Partition)]
}

func (s *sticky) give(t *stickyTask, role Role, thread int) {
	t.holders = append(t.holders, holder{thread, role})
	s.loads.add(thread, 1)
}

// keepActive assigns active tasks to threads that already have their state, up to each thread's
// even share of the tasks. Threads with a warm-up copy come first, so that a move in progress is
// completed.
func (s *sticky) keepActive() {
	q := newQuota(len(s.tasks), len(s.threads))
	keep := func(task Task, thread int) {
		if t := s.find(task); t != nil && len(t.holders) == 0 && q.grants(s.loads.of(thread)) {
			s.give(t, Active, thread)
		}
	}
	had := make([]Tasks, len(s.threads))
	for i, th := range s.threads {
		had[i] = byPartition(th.Had)
	}
	for _, role := range []Role{Warmup, Active, Standby} {
		for i := range s.threads {
			for _, t := range had[i] {
				if t.Role == role {
					keep(t, i)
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

// warmUp postpones the move of each task whose destination thread has not caught up with the task's
// state. The destination gets a warm-up task instead. The number of warm-up tasks is limited, and
// warm-ups that are already running take precedence over new ones.
func (s *sticky) warmUp() {
	type move struct {
		task     *stickyTask
		from, to int
	}
	var begun, others []move
	for i := range s.tasks {
		t := &s.tasks[i]
		to := t.holders[0].thread
		from, mustWait := s.waitsAt(t, to)
		switch {
		case !mustWait:
		case slices.Contains(t.before, holder{to, Warmup}):
			begun = append(begun, move{t, from, to})
		default:
			others = append(others, move{t, from, to})
		}
	}
	for i, m := range slices.Concat(begun, others) {
		m.task.holders = m.task.holders[:0]
		s.loads.add(m.to, -1)
		s.give(m.task, Active, m.from)
		if i < s.Warmups {
			s.give(m.task, Warmup, m.to)
		}
	}
}

// waitsAt reports whether task t must wait for its destination thread to warm up the task's state.
// If so, it also returns the thread that runs t meanwhile. That is normally the task's previous
// thread. If that thread has left the group, it is a thread whose state is more up to date than the
// destination's.
func (s *sticky) waitsAt(t *stickyTask, to int) (from int, mustWait bool) {
	if !t.stateful || len(t.before) == 0 {
		return 0, false
	}
	hasStandby := false
	for _, h := range t.before {
		if !s.loads.sameProcess(h.thread, to) {
			continue
		}
		if h.role == Active || s.threads[h.thread].Ready(t.Task) {
			return 0, false
		}
		hasStandby = hasStandby || h.role == Standby
	}
	if s.threads[to].Ready(t.Task) {
		return 0, false
	}
	betterCopies := []func(holder) bool{
		func(h holder) bool { return h.role == Active },
		func(h holder) bool { return s.threads[h.thread].Ready(t.Task) },
		func(h holder) bool { return h.role == Standby && !hasStandby },
	}
	for _, isBetter := range betterCopies {
		if i := slices.IndexFunc(t.before, isBetter); i >= 0 {
			return t.before[i].thread, true
		}
	}
	return 0, false
}

func (s *sticky) addStandbys() {
	copies := min(s.Standbys, s.loads.processes-1)
	total := len(s.tasks)
	for i := range s.tasks {
		if s.tasks[i].stateful {
			total += copies
		}
	}
	fairLoad := divideUp(total, len(s.threads))
	for range copies {
		for i := range s.tasks {
			t := &s.tasks[i]
			if !t.stateful {
				continue
			}
			if thread := s.standbyOf(t, fairLoad); thread != noThread {
				s.give(t, Standby, thread)
			}
		}
	}
}

// standbyOf chooses the thread for another standby copy of task t, or returns noThread. To spread
// the copies, it considers only the threads whose rack tags differ most from those of the existing
// copies. It prefers a thread that had t in the previous assignment and whose load is below
// fairLoad. Otherwise it takes the least loaded thread.
func (s *sticky) standbyOf(t *stickyTask, fairLoad int) int {
	best := s.loads.best(t.holders)
	kept := noThread
	for _, h := range t.before {
		shared, allowed := s.loads.sharedTags(h.thread, t.holders)
		if !allowed || shared > best.sharedTags || s.loads.of(h.thread) >= fairLoad {
			continue
		}
		if kept == noThread || s.loads.compare(h.thread, kept) < 0 {
			kept = h.thread
		}
	}
	if kept != noThread {
		return kept
	}
	return best.thread
}

// result returns the sorted tasks of each thread.
func (s *sticky) result() []Tasks {
	result := make([]Tasks, len(s.threads))
	for i := range result {
		result[i] = slices.Grow(result[i], s.loads.of(i))
	}
	for _, role := range []Role{Active, Standby, Warmup} {
		for i := range s.tasks {
			for _, h := range s.tasks[i].holders {
				if h.role == role {
					result[h.thread] = append(result[h.thread], s.tasks[i].As(role))
				}
			}
		}
	}
	return result
}
