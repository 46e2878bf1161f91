package sequencer

import (
	"context"
	"sync"
	"time"

	"gregor/internal/base/turn"
)

// longestTurn is the time after which a turn expires, so that a broker that dies during its turn
// does not block the other brokers.
const longestTurn = time.Second

// turns lets one broker at a time write to the schema registry's topic, in the order in which the
// brokers ask. Without it, the broker that leads the topic would win every race.
type turns struct {
	taken turn.Mutex // locked during a turn

	mu      sync.Mutex
	current *lease
}

// lease is one broker's turn to write, which ends at the latest when expiry fires.
type lease struct {
	broker int32
	expiry *time.Timer
}

// await blocks until it is the given broker's turn to write, or until ctx ends.
func (t *turns) await(ctx context.Context, broker int32) error {
	// The requesting broker may already have the turn to write, if the response to its previous
	// request was lost. End that turn first, or the broker would wait for itself.
	t.end(t.of(broker))
	if err := t.taken.Lock(ctx); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	begun := &lease{broker: broker}
	begun.expiry = time.AfterFunc(longestTurn, func() { t.end(begun) })
	t.current = begun
	return nil
}

// of returns the current turn if the given broker holds it, and otherwise nil.
func (t *turns) of(broker int32) *lease {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.current == nil || t.current.broker != broker {
		return nil
	}
	return t.current
}

// end ends a turn, so that the next broker may write. It does nothing if ended is nil or is no
// longer the current turn.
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
