package server

import (
	"runtime"
	"sync"
	"testing"

	"gregor/test/kit"
)

// All tasks run at the same time. Some of their goroutines are kept for later tasks. A closed
// server refuses tasks.
func TestWorkersRunEveryAcceptedTask(t *testing.T) {
	s := start(t, nil)
	n := 3 * maxIdleWorkers * len(s.workers)
	for range 3 {
		var all, done sync.WaitGroup
		all.Add(n)
		for range n {
			done.Add(1)
			if !s.Start(func() { all.Done(); all.Wait(); done.Done() }) {
				t.Fatal("not started")
			}
		}
		done.Wait() // each task waits for all others
	}
	for i := range s.workers {
		g := &s.workers[i]
		g.mu.Lock()
		if g.idle > maxIdleWorkers {
			t.Errorf("%d workers are kept", g.idle)
		}
		g.mu.Unlock()
	}
	// Accepted tasks run, even if the server closes at the same time.
	ran, taken := make(chan bool, n), 0
	for range n {
		if s.Start(func() { ran <- true }) {
			taken++
		}
	}
	if err := s.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	if len(ran) != taken {
		t.Errorf("%d of %d tasks were done", len(ran), taken)
	}
	if s.Start(func() { t.Error("a task ran after Close") }) {
		t.Error("a task was accepted after Close")
	}
}

// One record can wake a thousand fetches. If none of them blocks, a few goroutines run them all.
func TestShortTasksShareWorkers(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	s := start(t, nil)
	before := runtime.NumGoroutine()
	var done sync.WaitGroup
	for range 1000 {
		done.Add(1)
		s.Start(done.Done)
	}
	if started := runtime.NumGoroutine() - before; started > maxIdleWorkers {
		t.Errorf("%d goroutines were started", started)
	}
	done.Wait()
}

// Server.mu is held while all connections are visited, for example for the metrics. Requests and
// tasks must not need it.
func TestAnswersNeedNoLockOfTheServer(t *testing.T) {
	s := start(t, nil)
	c := s.dial()
	ask(c)
	s.mu.Lock()
	defer s.mu.Unlock()
	ran := make(chan struct{})
	go s.Start(func() { close(ran) })
	kit.Receive(t, "the task", ran)
	ask(c)
}
