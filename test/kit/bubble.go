package kit

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
)

// Bubble runs a test on a simulated clock, as synctest.Test does. With the race detector it runs on
// one processor.
//
// Go 1.26 has one context of the race detector for all timers of a bubble. A goroutine that
// receives from a timer which is already due fires it by itself, so two threads can use that
// context at once. That ends the process with SIGSEGV or "ThreadSanitizer: CHECK failed". With one
// processor, only one thread fires timers at a time. The detector still finds races, because it
// compares what happens before what, and not what happens at the same time.
func Bubble(t *testing.T, test func(*testing.T)) {
	t.Helper()
	if Race {
		bubbles.enter()
		defer bubbles.leave()
	}
	synctest.Test(t, test)
}

// bubbles is shared by parallel tests, because the number of processors belongs to the process.
var bubbles oneProcessor

// oneProcessor sets GOMAXPROCS to 1 while any caller is between enter and leave.
type oneProcessor struct {
	mu      sync.Mutex
	entered int
	before  int // the value of GOMAXPROCS to restore
}

func (p *oneProcessor) enter() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.entered == 0 {
		p.before = runtime.GOMAXPROCS(1)
	}
	p.entered++
}

func (p *oneProcessor) leave() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.entered--
	if p.entered == 0 {
		runtime.GOMAXPROCS(p.before)
	}
}
