package sequencer

import (
	"context"
	"sync"
	"time"
)

// longestTurn is the time after which a turn expires, so that a broker that dies during its turn
// does not block the other brokers.
const longestTurn = time.Second

// turns gives brokers their turns in the order in which they ask. Without it the leader's own broker would win every race.
type turns struct {
	taken chan struct{} // full during a turn; blocked senders are served in order

	mu      sync.Mutex
	current *turn
}

type turn struct {
	broker int32
	lapse  *time.Timer
}

func newTurns() *turns { return &turns{taken: make(chan struct{}, 1)} }

// await returns when it is a broker's turn.
func (t *turns) await(ctx context.Context, broker int32) error {
	t.end(t.of(broker)) // if the broker still holds a turn, the response that granted it was lost
	select {
	case t.taken <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	begun := &turn{broker: broker}
	begun.lapse = time.AfterFunc(longestTurn, func() { t.end(begun) })
	t.current = begun
	return nil
}

// of returns the current turn if the given broker holds it, and otherwise nil.
func (t *turns) of(broker int32) *turn {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.current == nil || t.current.broker != broker {
		return nil
	}
	return t.current
}

// end ends a turn, unless it is nil or over.
func (t *turns) end(ended *turn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if ended == nil || ended != t.current {
		return
	}
	ended.lapse.Stop()
	t.current = nil
	<-t.taken
}
