package server

import (
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
)

// Task is a unit of work that [Server.Do] runs on a worker goroutine.
type Task interface{ Run() }

// taskFunc adapts a function to Task.
type taskFunc func()

// Run implements [Task].
func (f taskFunc) Run() { f() }

// Start runs f on a worker goroutine, and Close waits for f to return. Start returns false if the
// server is already closed.
func (s *Server) Start(f func()) bool { return s.Do(taskFunc(f)) }

// Do is like Start, but takes a Task, so that the caller need not allocate a closure.
func (s *Server) Do(t Task) bool { return s.workers[rand.IntN(len(s.workers))].add(t) }

// workers are the goroutines that complete waiting requests: each answer to acks=all, and each long
// poll. They form one group for each processor, so that all answers do not pass one mutex.
type workers []workerGroup

func newWorkers() workers {
	groups := make(workers, runtime.GOMAXPROCS(0))
	for i := range groups {
		groups[i].needed.L = &groups[i].mu
	}
	return groups
}

// close refuses further tasks, and waits for those that were accepted.
func (w workers) close() {
	for i := range w {
		w[i].close()
	}
	for i := range w {
		w[i].running.Wait()
	}
}

// maxIdleWorkers limits the idle goroutines of a group. They are kept because growing the stack of
// a new goroutine costs a tenth of a response's time.
const maxIdleWorkers = 16

// workerGroup is a queue of tasks, and the goroutines that run them.
//
// Any task may block, for example on a slow client, so no task may wait for another. The invariant
// is that a worker is on its way to the queue whenever the queue is not empty. A worker that takes
// a task calls the next worker, if needed, before it runs the task.
//
// Most tasks do not block. A few workers then run all the fetches that one record has woken,
// without a pause between them, and no further stacks have to grow.
type workerGroup struct {
	mu    sync.Mutex
	queue []Task // the tasks from the index taken on are waiting
	taken int
	// isCalled is set while a worker that was woken or started has not reached the queue.
	isCalled bool
	isClosed bool
	idle     int       // the workers that wait for needed, and have not been called
	needed   sync.Cond // wakes an idle worker
	running  sync.WaitGroup

	_ [64]byte // keeps the next group off this group's cache lines
}

func (g *workerGroup) add(t Task) bool {
	g.mu.Lock()
	if g.isClosed {
		g.mu.Unlock()
		return false
	}
	g.queue = append(g.queue, t)
	g.callAndUnlock()
	return true
}

// callAndUnlock restores the invariant, and releases g.mu.
func (g *workerGroup) callAndUnlock() {
	if len(g.queue) == 0 || g.isCalled {
		g.mu.Unlock()
		return
	}
	g.isCalled = true
	// Waking or starting a goroutine may take a system call, so both happen after Unlock.
	if g.idle > 0 {
		g.idle--
		g.mu.Unlock()
		g.needed.Signal()
		return
	}
	g.running.Add(1)
	g.mu.Unlock()
	go g.work()
}

func (g *workerGroup) work() {
	defer g.running.Done()
	g.mu.Lock()
	for {
		g.isCalled = false
		for len(g.queue) > 0 {
			t := g.take()
			g.callAndUnlock()
			t.Run()
			g.mu.Lock()
		}
		if g.isClosed || g.idle == maxIdleWorkers {
			g.mu.Unlock()
			return
		}
		g.idle++
		g.needed.Wait()
	}
}

// take removes the oldest task. It leaves the queue with the length 0 if no task is waiting.
func (g *workerGroup) take() Task {
	t := g.queue[g.taken]
	g.queue[g.taken] = nil
	g.taken++
	if 2*g.taken >= len(g.queue) {
		g.queue = slices.Delete(g.queue, 0, g.taken)
		g.taken = 0
	}
	return t
}

func (g *workerGroup) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.isClosed = true
	g.idle = 0
	g.needed.Broadcast()
}
