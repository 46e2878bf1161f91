package membership

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/turn"
	"gregor/internal/metadata"
)

// barrierPause is the minimum time between two calls of a broker's [WriteBarrier]. Each call costs
// a synced write, and may use up a block of producer ids.
const barrierPause = 250 * time.Millisecond

// Barrier reports whether an image contains all metadata records that were committed before the
// call of [WriteBarrier] that returned it.
type Barrier func(*metadata.Image) bool

// WriteBarrier commits a write that changes no topic, and returns the Barrier for it. A deposed
// leader cannot commit, so the write proves where the metadata log ends.
type WriteBarrier func(ctx context.Context, brokerEpoch int64) (Barrier, error)

// barriers batches calls of a [WriteBarrier], so that concurrent callers share one write to the
// metadata log.
type barriers struct {
	write WriteBarrier
	calls atomic.Int64

	mu     turn.Mutex // guards the following fields
	last   Barrier
	served int64     // the value of calls when the last barrier's write began
	due    time.Time // the earliest time for the next write
}

// next returns a barrier whose write began after the call.
func (b *barriers) next(ctx context.Context, brokerEpoch int64) (Barrier, error) {
	call := b.calls.Add(1)
	if err := b.mu.Lock(ctx); err != nil {
		return nil, fmt.Errorf("the controller or ZooKeeper has not said where the metadata log ends: %w", err)
	}
	defer b.mu.Unlock()
	// The last barrier can be shared only if its write began after this call. A barrier that was
	// already in flight may precede a record that was committed before the call.
	if b.served >= call {
		return b.last, nil
	}
	if !clock.Sleep(ctx, time.Until(b.due)) {
		return nil, fmt.Errorf("this broker has not asked yet where the metadata log ends: %w", ctx.Err())
	}
	calls := b.calls.Load()
	barrier, err := b.write(ctx, brokerEpoch)
	if err != nil {
		return nil, err
	}
	b.last = barrier
	b.served = calls
	b.due = time.Now().Add(barrierPause)
	return barrier, nil
}
