package server

// workers is a pool of goroutines that complete waiting requests, mostly long-polling fetches. One
// produced record can wake hundreds of fetches.
//
// Idle goroutines are reused, because growing the stack of a new one costs a tenth of a response's
// time. Any number may be busy, because each may block on a slow client.
type workers struct {
	next chan Task // tasks for idle workers
	// idle counts the waiting workers to which no task has been sent yet. Server.mu guards it.
	idle int
}

// Task is a unit of work that [Server.Do] runs on a worker goroutine.
type Task interface{ Run() }

// taskFunc adapts a function to Task.
type taskFunc func()

// Run implements [Task].
func (f taskFunc) Run() { f() }

// maxIdleWorkers limits the idle goroutines that are kept for reuse. Together their stacks take
// half a megabyte.
const maxIdleWorkers = 64

// Start runs f on a worker goroutine, and Close waits for f to return. Start returns false if the
// server is already closed.
func (s *Server) Start(f func()) bool { return s.Do(taskFunc(f)) }

// Do is like Start, but takes a Task, so that the caller need not allocate a closure.
func (s *Server) Do(t Task) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return false
	}
	if s.workers.idle > 0 {
		s.workers.idle--
		// The send never blocks, because the channel has a slot for each idle worker.
		s.workers.next <- t
		return true
	}
	s.wg.Go(func() { s.work(t) })
	return true
}

func (s *Server) work(t Task) {
	for {
		t.Run()
		t = nil
		s.mu.Lock()
		if s.workers.idle == maxIdleWorkers || s.ctx.Err() != nil {
			s.mu.Unlock()
			return
		}
		s.workers.idle++
		s.mu.Unlock()
		select {
		case t = <-s.workers.next:
		case <-s.ctx.Done():
			// A task that was sent before the server closed must still run.
			select {
			case t = <-s.workers.next:
			default:
				return
			}
		}
	}
}
