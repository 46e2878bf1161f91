package log

import (
	"runtime"
	"time"

	"gregor/internal/base/wake"
)

// gathering lets more appends share a flush. Clients that wait for an answer send their next requests together, right after a
// flush. Without a rule, the first of these appends would start the next flush, and the others would wait for the one after it.
// So groups would stay small, though an fsync costs the same for every size.
//
// So a flush waits until as many appends have come as the last flush served, if that has just ended, but not longer than the
// last one took. If appends come at a steady rate, enough have come by then, and nothing waits. A single client does not wait
// either.
type gathering struct {
	arrived int           // appends since the last flush began; guarded by the flusher's mu
	served  int           // appends that the last flush served; guarded by the flusher's mu
	wanted  int           // enough gets a signal after so many; guarded by the flusher's mu
	enough  chan struct{} // of capacity 1

	ended time.Time     // end of the last flush; used by the flushing goroutine only
	took  time.Duration // its duration, at most gatherLimit; used by the flushing goroutine only
}

// gatherLimit is the longest wait, for slow disks.
const gatherLimit = time.Millisecond

// arrive counts an append. The flusher's mu is held.
func (g *gathering) arrive() {
	g.arrived++
	if g.arrived == g.wanted {
		wake.Up(g.enough)
	}
}

// gather returns when the next flush should begin.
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
	case <-g.enough: // it came at the same time as the timer
	default:
	}
	f.mu.Unlock()
}
