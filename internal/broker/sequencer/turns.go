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

// turns gives brokers their turns in the order in which they ask. Without it the leader's own broker would win every race.
type turns struct {
	taken turn.Mutex // locked during a turn

	mu      sync.Mutex
	current *lease
}

// lease is one broker's turn.
type lease struct {
	broker int32
	expiry *time.Timer
}

// await returns when it is a broker's turn.
func (t *turns) await(ctx context.Context, broker int32) error {
	t.end(t.of(broker)) // if the broker still holds a turn, the response that granted it was lost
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

// end ends a turn, unless it is nil or over.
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
