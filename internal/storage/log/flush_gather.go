package log

import (
	"runtime"
	"time"

	"gregor/internal/base/wake"
)

// gathering delays a flush briefly, so that more appends share it. Clients that were answered by
// one flush send their next requests at about the same time. Without a delay, the first of these
// appends would start a flush alone, and the others would wait for a second fsync.
//
// Suppose that a flush has just served N appends, and took the time T. The next flush then waits
// until N new appends have arrived, but no longer than T. Neither a steady stream of appends nor a
// single client is delayed.
type gathering struct {
	arrived int // appends since the last flush began; guarded by the flusher's mu
	// served is the number of appends that the last flush synced. flusher.mu guards it.
	served int
	// wanted is the number of appends that the next flush waits for. flusher.mu guards it.
	wanted int
	// enough is signalled when the wanted number of appends has arrived. Its capacity is 1.
	enough chan struct{}

	ended time.Time // end of the last flush; used by the flushing goroutine only
	// took is the duration of the last flush, capped at gatherLimit. Only the flushing goroutine
	// uses it.
	took time.Duration
}

// gatherLimit caps the delay of a flush, which would otherwise be long on a slow disk.
const gatherLimit = time.Millisecond

// arrive counts an append, and wakes the flusher if this is the last append that it was waiting
// for. The caller holds flusher.mu.
func (g *gathering) arrive() {
	g.arrived++
	if g.arrived == g.wanted {
		wake.Up(g.enough)
	}
}

// gather delays the next flush briefly if more appends are expected, so that one fsync covers them
// all.
func (f *flusher) gather() {
	runtime.Gosched() // lets running appends finish
	g := &f.gathering
	if time.Since(g.ended) >= g.took {
		return
	}
	f.mu.Lock()
	if g.arrived >= g.served || f.err != nil {
		f.mu.Unlock()
		return
	}
	g.wanted = g.served
	f.mu.Unlock()
	timer := time.NewTimer(g.took)
	select {
	case <-g.enough:
	case <-timer.C:
	}
	timer.Stop()
	f.mu.Lock()
	g.wanted = 0
	select {
	case <-g.enough: // Drain a signal that raced with the timer.
	default:
	}
	f.mu.Unlock()
}
