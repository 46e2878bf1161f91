package validate

import (
	"context"
	"sync"
	"time"

	"gregor/internal/base/clock"
)

const (
	// catchUpTimeout is how long a produce request waits for this broker to read the schemas topic
	// to its end.
	catchUpTimeout = 5 * time.Second
	// An unknown schema id makes the broker catch up with the schemas topic. These pauses between
	// two catch-ups limit the load that producers with invalid ids can put on that topic's leader.
	pauseAfterSuccess = 10 * time.Millisecond
	pauseAfterFailure = 100 * time.Millisecond
)

// rounds reads the schemas topic to its end on behalf of waiting requests. One such read is called
// a round, or a catch-up, and concurrent requests share it. The reading goroutine runs only while
// it is needed.
type rounds struct {
	catchUp func(context.Context) error
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu        sync.Mutex
	next      *round // the catch-up that new callers wait for; nil if nobody is waiting
	isRunning bool
	failure   error // the error of the last catch-up, or nil
}

type round struct {
	done chan struct{}
	err  error
}

func newRounds(catchUp func(context.Context) error) *rounds {
	ctx, cancel := context.WithCancel(context.Background())
	return &rounds{catchUp: catchUp, ctx: ctx, cancel: cancel}
}

// await waits until this broker has read the schemas topic to its end. It waits for a read that
// starts after the call, because a running read may miss a schema that was just registered.
//
// If the last read failed, await returns its error at once. Waiting would hold up the producer's
// records for other topics on the same connection. Failed reads are retried in the background, and
// the first success clears the error.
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

// begin prepares the next read of the schemas topic. It returns the round that requests are waiting
// for, or nil if the read only retries a failed one. If isNeeded is false, no read is due, and the
// calling goroutine must exit.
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
	// Cancel under the lock, so that r.join cannot start a goroutine during the Wait below.
	r.cancel()
	r.mu.Unlock()
	r.running.Wait()
}
