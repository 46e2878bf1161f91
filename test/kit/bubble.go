package kit

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
)

// Bubble runs a test on a simulated clock, as synctest.Test does. Under the race detector, it also
// sets GOMAXPROCS to 1 to avoid a crash in Go 1.26.
//
// In that version, all timers of a synctest bubble share one race detector context. A goroutine
// that receives from an expired timer fires the timer itself, so two threads can use that context
// at once. The process then dies with SIGSEGV or "ThreadSanitizer: CHECK failed". With one
// processor, only one thread fires timers at a time.
//
// The detector still finds races, because it relies on happens-before relations, not on parallel
// execution.
func Bubble(t *testing.T, test func(*testing.T)) {
	t.Helper()
	if Race {
		bubbles.enter()
		defer bubbles.leave()
	}
	synctest.Test(t, test)
}

// bubbles is shared by all parallel tests, because GOMAXPROCS applies to the whole process.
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
