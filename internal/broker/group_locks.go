package broker

import (
	"context"
	"sync"
)

// groupLocks provides one lock per group id. A lock exists only while it is in use, and waiters
// acquire it in order of arrival.
type groupLocks struct {
	mu sync.Mutex
	of map[string]*groupLock
}

type groupLock struct {
	held  chan struct{} // has an element while the lock is held
	users int           // goroutines that hold the lock or wait for it
}

// lock acquires the lock of a group, and returns the function that releases it. It returns nil if
// ctx ends first.
func (l *groupLocks) lock(ctx context.Context, group string) (unlock func()) {
	g := l.addUser(group)
	select {
	case g.held <- struct{}{}:
		return func() {
			<-g.held
			l.removeUser(group)
		}
	case <-ctx.Done():
		l.removeUser(group)
		return nil
	}
}

func (l *groupLocks) addUser(group string) *groupLock {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.of == nil {
		l.of = map[string]*groupLock{}
	}
	if l.of[group] == nil {
		l.of[group] = &groupLock{held: make(chan struct{}, 1)}
	}
	l.of[group].users++
	return l.of[group]
}

func (l *groupLocks) removeUser(group string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.of[group].users--
	if l.of[group].users == 0 {
		delete(l.of, group)
	}
}
