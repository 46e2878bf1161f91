package replica

import (
	"slices"
	"sync"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// workers do the part of a change of the metadata that may wait for a disk. Each log directory has its own.
//
// The jobs for one name of a log run one at a time, in the order in which they were added. That is all the order that replicas need, also
// when a topic is deleted and another one takes its name. A job takes no worker until its turn has come.
type workers struct {
	manager *Manager

	mu    sync.Mutex
	last  map[log.Name]*job // the newest unfinished job for each folded name
	lanes map[laneKey]*lane
}

// laneKey names a queue. A change of the role has another one than work with files, so that a failover does not wait while a slow disk
// creates a large topic.
type laneKey struct {
	dir   metadata.UUID
	files bool
}

type lane struct {
	ready   []*job
	running int // workers
	overdue int // unfinished jobs that nobody waits for any more
}

// workersPerLane is how many jobs run at the same time. They mostly wait for the disk, which syncs many files almost as fast as one.
const workersPerLane = 16

type job struct {
	names []log.Name
	lane  laneKey
	do    func()
	round *round // nil for lockReplica, whose caller is the worker

	before   int    // unfinished jobs that must run first
	after    []*job // those that wait for this one
	overdue  bool
	finished bool
}

// round is the jobs of one change.
type round struct {
	jobs []*job
	then func() // runs after the last job; may be nil

	unfinished int
	awaited    int           // unfinished and not overdue
	done       chan struct{} // closed when no job is awaited any more
}

func (r *round) add(lane laneKey, do func(), names ...log.Name) {
	j := &job{lane: lane, do: do, round: r}
	for _, name := range names {
		j.names = append(j.names, name.Folded())
	}
	r.jobs = append(r.jobs, j)
}

// run starts the jobs of a round, and reports whether all have ended. It waits for them at most for patience, or without limit if that is
// 0. It does not wait for a disk that hangs or has overdue jobs, so such a disk delays one round, and not each of them.
func (w *workers) run(r *round, patience time.Duration) (ended bool) {
	if w.manager.o.Inline || len(r.jobs) == 0 {
		for _, j := range r.jobs {
			j.do()
		}
		if r.then != nil && len(r.jobs) > 0 {
			r.then()
		}
		return true
	}
	var expired <-chan time.Time
	if patience > 0 {
		expired = time.After(patience)
	}
	if w.start(r, patience > 0) {
		select {
		case <-r.done:
		case <-expired:
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, j := range r.jobs {
		w.markOverdue(j)
	}
	return r.unfinished == 0
}

// start queues the jobs of a round, and reports whether any is worth waiting for.
func (w *workers) start(r *round, skipLate bool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	r.done = make(chan struct{})
	r.unfinished = len(r.jobs)
	r.awaited = len(r.jobs)
	for _, j := range r.jobs {
		if skipLate && w.isLate(j) {
			w.markOverdue(j)
		}
		w.queue(j)
	}
	return r.awaited > 0
}

// isLate reports whether a new job cannot be expected to end soon. mu is held.
func (w *workers) isLate(j *job) bool {
	followsOverdue := slices.ContainsFunc(j.names, func(name log.Name) bool { return w.last[name] != nil && w.last[name].overdue })
	return followsOverdue || w.laneOf(j).overdue > 0 || w.manager.o.Dirs.Watchdog(j.lane.dir).Hung()
}

// markOverdue ends the wait for a job. mu is held.
func (w *workers) markOverdue(j *job) {
	if !j.finished && !j.overdue {
		j.overdue = true
		j.round.awaited--
		w.laneOf(j).overdue++
	}
}

// laneOf returns the queue of a job. mu is held.
func (w *workers) laneOf(j *job) *lane {
	if w.lanes[j.lane] == nil {
		w.lanes[j.lane] = &lane{}
	}
	return w.lanes[j.lane]
}

// queue puts a job behind the others for its names. mu is held.
func (w *workers) queue(j *job) {
	for _, name := range j.names {
		if earlier := w.last[name]; earlier != nil && earlier != j {
			earlier.after = append(earlier.after, j)
			j.before++
		}
		w.last[name] = j
	}
	w.startIfReady(j)
}

// startIfReady gives a job to a worker if its turn has come. mu is held.
func (w *workers) startIfReady(j *job) {
	if j.before > 0 {
		return
	}
	if j.round == nil {
		j.do()
		return
	}
	l := w.laneOf(j)
	l.ready = append(l.ready, j)
	if l.running == workersPerLane {
		return
	}
	l.running++
	if work := func() { w.work(l) }; !w.manager.ticker.run(work) {
		go work() // after Close it only discards the jobs
	}
}

func (w *workers) work(l *lane) {
	for j := w.next(l); j != nil; j = w.next(l) {
		open := w.manager.ticker.ctx.Err() == nil // the next start does the rest
		if open {
			j.do()
		}
		last, lastAwaited := w.finish(j)
		if last && open && j.round.then != nil {
			j.round.then()
		}
		if lastAwaited {
			close(j.round.done)
		}
	}
}

// next returns the next job of a worker, or nil if the worker must end.
func (w *workers) next(l *lane) *job {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(l.ready) == 0 {
		l.running--
		return nil
	}
	j := l.ready[0]
	l.ready[0] = nil
	l.ready = l.ready[1:]
	return j
}

// finish lets the next jobs run, and reports whether a job was the last of its round, and the last that is awaited.
func (w *workers) finish(j *job) (last, lastAwaited bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	j.finished = true
	for _, name := range j.names {
		if w.last[name] == j {
			delete(w.last, name)
		}
	}
	for _, later := range j.after {
		later.before--
		w.startIfReady(later)
	}
	r := j.round
	if r == nil {
		return false, false
	}
	r.unfinished--
	if j.overdue {
		w.laneOf(j).overdue--
		return r.unfinished == 0, false
	}
	r.awaited--
	return r.unfinished == 0, r.awaited == 0
}

// awaitedDir returns the directory of the newest unfinished job for a name, or zero.
func (w *workers) awaitedDir(name log.Name) metadata.UUID {
	w.mu.Lock()
	defer w.mu.Unlock()
	if j := w.last[name.Folded()]; j != nil {
		return j.lane.dir
	}
	return metadata.UUID{}
}

// lockReplica waits for the jobs of a replica, and keeps later ones waiting until unlock. Whoever changes the log or the role of a replica
// is such a job, or holds this lock.
func (m *Manager) lockReplica(p *Partition) (unlock func()) {
	turn := make(chan struct{})
	j := &job{names: []log.Name{p.name().Folded()}, lane: laneKey{dir: p.dir()}, do: func() { close(turn) }}
	m.publishing.Lock() // the jobs for the current image come first, and the first Publish has found all losses
	m.workers.mu.Lock()
	m.workers.queue(j)
	m.workers.mu.Unlock()
	m.publishing.Unlock()
	<-turn
	return func() { m.workers.finish(j) }
}
