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

// Barrier is the result of a call of [WriteBarrier]. It reports whether an image contains all
// metadata records that were committed before that call.
type Barrier func(*metadata.Image) bool

// WriteBarrier finds the end of the metadata log by committing a harmless write. It returns a
// function that tests whether an image has caught up to that point. A read would not be enough: a
// deposed controller can still answer reads, but cannot commit.
type WriteBarrier func(ctx context.Context, brokerEpoch int64) (Barrier, error)

// barriers batches calls of a [WriteBarrier], so that concurrent callers share one write to the
// metadata log.
type barriers struct {
	write WriteBarrier
	calls atomic.Int64

	mu   turn.Mutex // guards the following fields
	last Barrier
	// served is the number of calls that had arrived when the last successful write began. These
	// calls can all use its result.
	served int64
	due    time.Time // the earliest time for the next write
}

// next returns a function that tests whether an image contains all metadata committed before this
// call. It finds the end of the metadata log by committing a write, which concurrent callers share.
func (b *barriers) next(ctx context.Context, brokerEpoch int64) (Barrier, error) {
	call := b.calls.Add(1)
	if err := b.mu.Lock(ctx); err != nil {
		return nil, fmt.Errorf("the controller or ZooKeeper has not said where the metadata log ends: %w", err)
	}
	defer b.mu.Unlock()
	// A barrier finds the end of the metadata log by committing a write. Reuse the last barrier
	// only if its write began after the current call did. An older barrier could miss a record that
	// was committed just before the call.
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
