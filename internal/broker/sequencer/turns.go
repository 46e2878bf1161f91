package sequencer

import (
	"context"
	"sync"
	"time"

	"gregor/internal/base/turn"
)

// longestTurn is how long a write lease lasts, so that a broker that dies while holding it does not
// block the others. A writer needs up to seven round trips, which is 2.1 s at 300 ms.
const longestTurn = 3 * time.Second

// LongestWait is how long a writer waits for its turn. The writer then goes on without the lease,
// which is safe, because an append is conditional. But it may defeat the holder of the lease, so
// the wait allows for the turns of several distant writers.
const LongestWait = 6 * time.Second

// turns is a first-come, first-served lock that lets one broker at a time write to the schema
// registry's topic. Without it, the topic's leader would win every race, and starve the other
// brokers.
type turns struct {
	taken turn.Mutex // locked while a broker holds the lease

	mu      sync.Mutex
	current *lease
}

// lease is one broker's temporary, exclusive right to write to the schema registry's topic.
type lease struct {
	broker int32
	expiry *time.Timer
}

// await blocks until it is the given broker's turn to write, the time is up, or ctx ends.
func (t *turns) await(ctx context.Context, broker int32, longestWait time.Duration) error {
	// The broker may already hold the write lease, if the response to its previous request was
	// lost. End that lease first, or the broker would wait for itself.
	t.end(t.of(broker))
	waiting, cancel := context.WithTimeout(ctx, longestWait)
	defer cancel()
	if t.taken.Lock(waiting) != nil {
		return ctx.Err()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	begun := &lease{broker: broker}
	begun.expiry = time.AfterFunc(longestTurn, func() { t.end(begun) })
	t.current = begun
	return nil
}

// of returns the write lease if the given broker holds it, and otherwise nil.
func (t *turns) of(broker int32) *lease {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.current == nil || t.current.broker != broker {
		return nil
	}
	return t.current
}

// end ends the given lease, so that the next broker may write. It does nothing if the lease is nil
// or has already ended.
func (t *turns) end(ended *lease) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if ended == nil || ended != t.current {
		return
	}
	ended.expiry.Stop()
	t.current = nil
	t.taken.Unlock()
}
