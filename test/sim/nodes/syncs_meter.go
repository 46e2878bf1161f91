package nodes

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/wake"
)

// syncTime is how long each sync takes under a syncMeter. As on a cloud disk, concurrent syncs do
// not slow each other.
const syncTime = 10 * time.Millisecond

// syncMeter delays the syncs of all machines, and measures the time in which at least one sync is
// running. That time, divided by syncTime, is the number of syncs that ran one after the other.
// Pauses in which the nodes only wait for a timer do not count.
type syncMeter struct {
	begun chan struct{} // signalled when a sync begins

	mu      sync.Mutex
	busy    time.Duration // includes the rest of the running syncs
	until   time.Time     // when the latest sync ends
	callers map[callStack]time.Duration
}

type callStack [16]uintptr

func newSyncMeter() *syncMeter {
	return &syncMeter{begun: make(chan struct{}, 1), callers: map[callStack]time.Duration{}}
}

// sync takes syncTime, unless the process is killed or m is nil.
func (m *syncMeter) sync(killed context.Context) {
	if m == nil || killed.Err() != nil {
		return
	}
	var stack callStack
	runtime.Callers(4, stack[:])
	m.mu.Lock()
	end := time.Now().Add(syncTime)
	added := min(end.Sub(m.until), syncTime)
	m.busy += added
	m.callers[stack] += added
	m.until = end
	m.mu.Unlock()
	wake.Up(m.begun)
	clock.Sleep(killed, syncTime)
}

// stopwatch returns a function that tells how many serial syncs have run since this call.
func (m *syncMeter) stopwatch() (serialSyncs func() int) {
	read := func() time.Duration {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.busy - max(time.Until(m.until), 0)
	}
	began := read()
	return func() int { return int((read() - began).Round(syncTime) / syncTime) }
}

// quietFor returns the time since the last sync has ended. It is negative during a sync.
func (m *syncMeter) quietFor() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(m.until)
}

// takeCallers describes the code that has caused most of the serial syncs since the last call.
func (m *syncMeter) takeCallers() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	stacks := slices.SortedFunc(maps.Keys(m.callers), func(a, b callStack) int { return cmp.Compare(m.callers[b], m.callers[a]) })
	var text strings.Builder
	for _, stack := range stacks[:min(len(stacks), 6)] {
		fmt.Fprintf(&text, "%6.0f %v\n", float64(m.callers[stack])/float64(syncTime), stack)
	}
	clear(m.callers)
	return text.String()
}

// String lists the functions, from the innermost on, without the wrappers of the file system.
func (s callStack) String() string {
	var names []string
	frames := runtime.CallersFrames(s[:])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		pkg, _, _ := strings.Cut(path.Base(frame.Function), ".")
		if !slices.Contains([]string{"", "vfs", "logio", "nodes", "runtime", "sync"}, pkg) {
			names = append(names, path.Base(frame.Function))
		}
	}
	return strings.Join(names, " < ")
}
