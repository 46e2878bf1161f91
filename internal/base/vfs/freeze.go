package vfs

import (
	"strings"
	"sync"
)

// Freezer simulates a hung disk, like fsfreeze. Use its Hook method as the hook of a [Fault].
type Freezer struct {
	mu      sync.Mutex
	prefix  string
	thawed  chan struct{} // thawed is closed by Thaw, and is nil while nothing is frozen.
	blocked []string
}

// Freeze blocks all changes of the paths that begin with prefix, until Thaw.
func (f *Freezer) Freeze(prefix string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.prefix = prefix
	if f.thawed == nil {
		f.thawed = make(chan struct{})
	}
}

// Thaw lets the blocked calls go on.
func (f *Freezer) Thaw() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.thawed != nil {
		close(f.thawed)
	}
	f.thawed, f.blocked = nil, nil
}

// Blocks reports whether an operation is currently blocked on a path that contains the given
// substring.
func (f *Freezer) Blocks(part string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return strings.Contains(strings.Join(f.blocked, "\n"), part)
}

// Hook waits while the path is frozen.
func (f *Freezer) Hook(op Op, name string) error {
	f.mu.Lock()
	thawed := f.thawed
	blocks := thawed != nil && op.Changes() && strings.HasPrefix(name, f.prefix)
	if blocks {
		f.blocked = append(f.blocked, name)
	}
	f.mu.Unlock()
	if blocks {
		<-thawed
	}
	return nil
}
