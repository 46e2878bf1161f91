package search

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/clock"
)

const (
	// maxReaders limits the readers that hold records in memory. Other readers wait for a turn.
	maxReaders = 4
	// maxExports is below maxReaders, because an export keeps its turn while a slow browser
	// downloads.
	maxExports = 2
	// turnLength is how long a reader may go on while another reader waits.
	turnLength = time.Second
	// stallTime is how long a reader may wait, as for its user's quota, while another reader waits.
	stallTime = 3 * time.Second

	// workSlice is how long a reader works between two pauses.
	workSlice = time.Millisecond
	// savedTime limits the idle time that readers may make up for. It lets a small page load
	// without a pause.
	savedTime = 200 * time.Millisecond
	// maxCharge limits the charge for one step. A longer step has most likely waited for a schema
	// registry, and must not stop the other readers for several times as long.
	maxCharge = 250 * time.Millisecond
)

// Budget limits the processor time and the memory of all searches and exports together.
type Budget struct {
	share            float64 // share is the part of one processor that the readers may use.
	readers, exports chan struct{}
	waiting          atomic.Int32

	mu sync.Mutex
	// paidAt is the time at which all work so far is within the share.
	paidAt time.Time
}

// NewBudget returns a budget of an eighth of the processors, but at most one processor.
func NewBudget(processors int) *Budget {
	return &Budget{
		share:   min(1, float64(processors)/8),
		readers: make(chan struct{}, maxReaders), exports: make(chan struct{}, maxExports),
	}
}

// charge records work, and returns how long the worker must pause. All readers advance the same
// paidAt, so more readers get longer pauses instead of more processor time.
func (b *Budget) charge(work time.Duration) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if earliest := time.Now().Add(-work - savedTime); b.paidAt.Before(earliest) {
		b.paidAt = earliest
	}
	b.paidAt = b.paidAt.Add(time.Duration(float64(work) / b.share))
	return time.Until(b.paidAt)
}

// turn is the permission of one goroutine to read. Go cannot measure the processor time of a
// goroutine, so a turn is charged for the time that passes. On a busy machine the same work
// therefore costs more, and the readers back off.
type turn struct {
	budget       *Budget
	workingSince time.Time
	advancedAt   time.Time // advancedAt is when the reader first got further in this turn.
	hasWorked    atomic.Bool
}

var errTurnOver = errors.New("another reader has its turn")

// inTurns calls read when a turn is free. Readers get their turns in the order of arrival. If read
// fails because its turn is over, it is called again in a later turn, and must continue.
func (b *Budget) inTurns(ctx context.Context, read func(context.Context, *turn) error) error {
	for {
		if err := b.await(ctx); err != nil {
			return err
		}
		if err := b.useTurn(ctx, read); !errors.Is(err, errTurnOver) {
			return err
		}
	}
}

func (b *Budget) await(ctx context.Context) error {
	b.waiting.Add(1)
	defer b.waiting.Add(-1)
	select {
	case b.readers <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (b *Budget) useTurn(ctx context.Context, read func(context.Context, *turn) error) error {
	defer func() { <-b.readers }()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	t := &turn{budget: b, workingSince: time.Now()}
	go func() {
		for clock.Sleep(ctx, stallTime) {
			if !t.hasWorked.Swap(false) && b.waiting.Load() > 0 {
				cancel(errTurnOver)
			}
		}
	}()
	err := read(ctx, t)
	if errors.Is(err, context.Canceled) {
		return cmp.Or(context.Cause(ctx), err)
	}
	return err
}

// advance notes that the reader has got further. The length of a turn counts from the first call,
// so that a reader makes progress even if its first fetches take long.
func (t *turn) advance() {
	if t.advancedAt.IsZero() {
		t.advancedAt = time.Now()
	}
}

// pace charges the time since the last pause, up to limit, and pauses if the budget is used up. The
// reader must return the error.
func (t *turn) pace(ctx context.Context, limit time.Duration) error {
	work := time.Since(t.workingSince)
	if work < workSlice {
		return nil
	}
	t.hasWorked.Store(true)
	clock.Sleep(ctx, t.budget.charge(min(work, limit)))
	t.workingSince = time.Now()
	if t.budget.waiting.Load() > 0 && !t.advancedAt.IsZero() && time.Since(t.advancedAt) >= turnLength {
		return errTurnOver
	}
	return ctx.Err()
}

// uncharged calls wait, which must use little processor time, without charging for it.
func (t *turn) uncharged(wait func() error) error {
	began := time.Now()
	err := wait()
	t.workingSince = t.workingSince.Add(time.Since(began))
	return err
}
