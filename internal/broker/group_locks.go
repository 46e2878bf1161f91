package broker

import (
	"context"
	"sync"

	"gregor/internal/base/turn"
)

// groupLocks provides one lock per group id. A lock exists only while it is in use, and waiters
// acquire it in order of arrival.
type groupLocks struct {
	mu sync.Mutex
	of map[string]*groupLock
}

type groupLock struct {
	turn.Mutex
	users int // goroutines that hold the lock or wait for it
}

// lock acquires the lock of a group, and returns the function that releases it. It returns nil if
// ctx ends first.
func (l *groupLocks) lock(ctx context.Context, group string) (unlock func()) {
	g := l.addUser(group)
	if g.Lock(ctx) != nil {
		l.removeUser(group)
		return nil
	}
	return func() {
		g.Unlock()
		l.removeUser(group)
	}
}

func (l *groupLocks) addUser(group string) *groupLock {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.of == nil {
		l.of = map[string]*groupLock{}
	}
	if l.of[group] == nil {
		l.of[group] = new(groupLock)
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
