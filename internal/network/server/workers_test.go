package server

import (
	"sync"
	"testing"
)

// All tasks run at the same time. Some of their goroutines are kept for later tasks. A closed
// server refuses tasks.
func TestWorkersRunEveryAcceptedTask(t *testing.T) {
	s := start(t, nil)
	const n = 3 * maxIdleWorkers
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
	s.mu.Lock()
	idle := s.workers.idle
	s.mu.Unlock()
	if idle > maxIdleWorkers {
		t.Errorf("%d workers are kept", idle)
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
