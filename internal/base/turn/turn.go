// Package turn provides a mutex and a limit of concurrent work that a caller can stop waiting for.
package turn

import (
	"context"
	"sync"
)

// Mutex is like sync.Mutex, but Lock gives up when its context ends. It suits a lock that is held
// during a request or other slow work. Waiting goroutines get the lock in the order of their
// arrival. The zero value is an unlocked Mutex.
type Mutex struct {
	once sync.Once
	held chan struct{} // held is full while the Mutex is locked.
}

// Lock waits for the lock. If ctx ends first, Lock returns the error of ctx, and the caller must
// not call Unlock. Lock always takes a lock that is free, even if ctx has already ended.
func (m *Mutex) Lock(ctx context.Context) error {
	m.once.Do(func() { m.held = make(chan struct{}, 1) })
	select {
	case m.held <- struct{}{}:
		return nil
	default:
	}
	select {
	case m.held <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Unlock releases the lock, which the caller must hold.
func (m *Mutex) Unlock() { <-m.held }
