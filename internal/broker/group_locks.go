package broker

import (
	"context"
	"sync"
)

// groupLocks has a lock for each group that is in use. Those who wait for one get it in the order in which they came.
type groupLocks struct {
	mu sync.Mutex
	of map[string]*groupLock
}

type groupLock struct {
	held  chan struct{} // has an element while the lock is held
	users int           // hold it or wait for it
}

// lock returns nil if ctx ends first.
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
