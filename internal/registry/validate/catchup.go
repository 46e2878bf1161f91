package validate

import (
	"context"
	"sync"
	"time"

	"gregor/internal/base/clock"
)

const (
	// catchUpTimeout is how long a producer's connection waits for the leader of the schemas.
	catchUpTimeout = 5 * time.Second
	// The pauses after a round limit what clients with wrong ids can make a broker ask of that leader.
	pauseAfterSuccess = 10 * time.Millisecond
	pauseAfterFailure = 100 * time.Millisecond
)

// rounds lets all callers share the catch-ups with the registry. It has a goroutine only while there is one to do.
type rounds struct {
	catchUp func(context.Context) error
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu        sync.Mutex
	next      *round // has not begun; nil: nobody waits for one
	isRunning bool
	failure   error // of the last round
}

type round struct {
	done chan struct{}
	err  error
}

func newRounds(catchUp func(context.Context) error) *rounds {
	ctx, cancel := context.WithCancel(context.Background())
	return &rounds{catchUp: catchUp, ctx: ctx, cancel: cancel}
}

// await waits for a round that begins after the call: the answer to a running one may be older than the caller's schema. After a
// failure it does not wait, because the caller's connection has records for other topics too. Rounds go on until one succeeds, so that
// failure is never stale.
func (r *rounds) await(ctx context.Context) error {
	next, err := r.join()
	if err != nil {
		return err
	}
	select {
	case <-next.done:
		return next.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (r *rounds) join() (*round, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.ctx.Err(); err != nil {
		return nil, err
	}
	if r.failure != nil {
		return nil, r.failure
	}
	if r.next == nil {
		r.next = &round{done: make(chan struct{})}
	}
	if !r.isRunning {
		r.isRunning = true
		r.running.Go(r.run)
	}
	return r.next, nil
}

func (r *rounds) run() {
	for {
		current, isNeeded := r.begin()
		if !isNeeded {
			return
		}
		ctx, cancel := context.WithTimeout(r.ctx, catchUpTimeout)
		err := r.catchUp(ctx)
		cancel()
		r.end(current, err)
		pause := pauseAfterSuccess
		if err != nil {
			pause = pauseAfterFailure
		}
		clock.Sleep(r.ctx, pause)
	}
}

// begin returns nil for a round that nobody waits for.
func (r *rounds) begin() (current *round, isNeeded bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	current, r.next = r.next, nil
	r.isRunning = current != nil || r.failure != nil && r.ctx.Err() == nil
	return current, r.isRunning
}

func (r *rounds) end(current *round, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failure = err
	current.finish(err)
	if err != nil {
		r.next.finish(err)
		r.next = nil
	}
}

func (r *round) finish(err error) {
	if r != nil {
		r.err = err
		close(r.done)
	}
}

func (r *rounds) close() {
	r.mu.Lock()
	r.cancel() // under the lock, so that join starts no goroutine after it
	r.mu.Unlock()
	r.running.Wait()
}
