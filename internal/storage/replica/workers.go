package replica

import (
	"slices"
	"sync"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/log/logio"
)

// workers runs the parts of a metadata change that may wait for a disk. Each log directory has its
// own goroutines.
//
// Jobs for the same topic name and partition run one at a time, in the order in which they were
// added. This also orders the removal of a deleted topic before the creation of a new one with the
// same name. A job occupies no goroutine while it waits for earlier jobs.
type workers struct {
	manager *Manager

	mu sync.Mutex
	// last maps each partition to its newest unfinished job. Topic names are in lower case, because
	// some file systems ignore case.
	last  map[ident.TopicPartition]*job
	lanes map[laneKey]*lane
}

// laneKey identifies a job queue. Each disk has one queue for each kind of job, so that a failover
// does not wait while a slow disk creates a large topic.
type laneKey struct {
	dir  metadata.UUID
	kind jobKind
}

type jobKind int8

const (
	roleJob      jobKind = iota // a plain change of a role
	filesJob                    // logs are created or deleted
	followerJob                 // a follower truncates or restarts its log
	joinJob                     // a new replica flushes its whole log; see joinSync
	shortJoinJob                // a new replica flushes an empty log, or only its last fetch
)

type lane struct {
	ready   []*job
	running int // running counts the lane's worker goroutines.
	overdue int // overdue counts the unfinished jobs that workers.run no longer waits for.
}

// workersPerLane is how many jobs of one queue run concurrently. They mostly wait for the disk.
const workersPerLane = logio.SideBySide

type job struct {
	names []ident.TopicPartition
	lane  laneKey
	do    func()
	// round is the batch of jobs that this job belongs to. It is nil for the placeholder job of
	// lockReplica.
	round *round

	before   int    // before counts the unfinished jobs that must run first.
	after    []*job // after lists the jobs that wait for this job.
	overdue  bool
	finished bool
}

// round is the set of disk jobs that one change of the metadata or the settings causes.
type round struct {
	jobs []*job
	then func() // runs after the last job; may be nil

	unfinished int
	awaited    int           // awaited counts the unfinished jobs that workers.run still waits for.
	done       chan struct{} // closed when no job is awaited any more
}

func (r *round) add(lane laneKey, do func(), names ...ident.TopicPartition) {
	j := &job{lane: lane, do: do, round: r}
	for _, name := range names {
		j.names = append(j.names, logdirs.Folded(name))
	}
	r.jobs = append(r.jobs, j)
}

// run starts the jobs in r, waits for them, and reports whether all have ended. A timeout of 0
// means no limit.
//
// If a timeout is set, run does not wait at all for a disk that hangs, or that is still busy with
// jobs that timed out earlier. So a slow disk delays only one call.
func (w *workers) run(r *round, timeout time.Duration) (ended bool) {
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
	if timeout > 0 {
		expired = time.After(timeout)
	}
	if w.start(r, timeout > 0) {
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

// runInBackground starts a job that nobody waits for. In simulations (Options.Inline) it works
// synchronously. The job has no name, so a change of a replica's role need not wait for its turn.
func (w *workers) runInBackground(lane laneKey, do func()) {
	if w.manager.o.Inline {
		do()
		return
	}
	var r round
	r.add(lane, do)
	w.start(&r, false)
}

// start queues the jobs in r, and reports whether the caller should wait for any of them. If
// skipLate is set, the caller need not wait for jobs whose disk hangs, or that are queued behind a
// job that has timed out.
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

// isLate reports whether a new job is likely to be delayed, because its disk hangs or an overdue
// job is ahead of it. mu is held.
func (w *workers) isLate(j *job) bool {
	followsOverdue := slices.ContainsFunc(j.names, func(name ident.TopicPartition) bool {
		return w.last[name] != nil && w.last[name].overdue
	})
	return followsOverdue || w.laneOf(j).overdue > 0 || w.manager.o.Dirs.Watchdog(j.lane.dir).Hung()
}

// markOverdue makes workers.run stop waiting for an unfinished job. The job still runs. mu is held.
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

// queue schedules j to run after all unfinished jobs for the same partitions. mu is held.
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

// startIfReady hands j to a worker, unless j still waits for earlier jobs. mu is held.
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
		go work() // The manager is closed, so this goroutine only discards the queued jobs.
	}
}

func (w *workers) work(l *lane) {
	for j := w.next(l); j != nil; j = w.next(l) {
		// Skip the jobs after Close. The next start applies the whole metadata anyway.
		open := w.manager.ticker.ctx.Err() == nil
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

// next dequeues the next job of l. If there is none, it returns nil, and the calling worker must
// exit.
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

// finish marks j as finished, and lets the jobs that waited for it start. Its results describe the
// batch of jobs that j belongs to:
//   - last is true if all jobs of the batch have now finished.
//   - lastAwaited is true if j was the last job that workers.run was still waiting for.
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

// awaitedDir returns the log directory id of a partition's newest unfinished job, or zero if there
// is no such job.
func (w *workers) awaitedDir(name ident.TopicPartition) metadata.UUID {
	w.mu.Lock()
	defer w.mu.Unlock()
	if j := w.last[logdirs.Folded(name)]; j != nil {
		return j.lane.dir
	}
	return metadata.UUID{}
}

// lockReplica waits for the queued jobs of a replica, and blocks later jobs until unlock is called.
// Code that opens or removes a replica's log, or gives it a role from the metadata, must hold this
// lock. A running job holds it implicitly.
func (m *Manager) lockReplica(p *Partition) (unlock func()) {
	turn := make(chan struct{})
	j := &job{names: []ident.TopicPartition{logdirs.Folded(p.name())}, lane: laneKey{dir: p.dir()}, do: func() { close(turn) }}
	// Wait for a running [Manager.Publish], so that the jobs for its metadata change run before
	// this one. At startup, this also keeps the caller from touching a log before Publish has found
	// out which logs are missing.
	m.publishing.Lock()
	m.workers.mu.Lock()
	m.workers.queue(j)
	m.workers.mu.Unlock()
	m.publishing.Unlock()
	<-turn
	return func() { m.workers.finish(j) }
}
