package search

import (
	"cmp"
	"context"
	"errors"
	"slices"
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
	// maxCharge limits the charge for one step, in case the machine was suspended during the step.
	maxCharge = 2 * time.Second
	// maxPayment is how much of a reader's work is charged at a time; see turn.pay.
	maxPayment = 2 * workSlice
)

// Budget limits the processor time and the memory of all searches and exports together.
type Budget struct {
	share   float64 // share is the part of one processor that the readers may use.
	readers chan struct{}
	waiting atomic.Int32

	mu sync.Mutex
	// paidAt is the time at which all work so far is within the share.
	paidAt time.Time
	// exporters has the user of each running export.
	exporters []string
}

// NewBudget returns a budget of an eighth of the processors, but at most one processor.
func NewBudget(processors int) *Budget {
	return &Budget{share: min(1, float64(processors)/8), readers: make(chan struct{}, maxReaders)}
}

// beginExport reports whether there is room for an export. If so, the caller must call endExport.
// A user who has logged in gets only one, so that this user's slow downloads cannot shut out
// others.
func (b *Budget) beginExport(user string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.exporters) >= maxExports || user != "" && slices.Contains(b.exporters, user) {
		return false
	}
	b.exporters = append(b.exporters, user)
	return true
}

func (b *Budget) endExport(user string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.Index(b.exporters, user)
	b.exporters = slices.Delete(b.exporters, i, i+1)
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
	debt         time.Duration // debt is the work that is not charged yet.
}

var errTurnOver = errors.New("another reader has its turn")

// inTurns calls read when a turn is free. Readers get their turns in the order of arrival. If read
// fails because its turn is over, it is called again in a later turn, and must continue.
func (b *Budget) inTurns(ctx context.Context, read func(context.Context, *turn) error) error {
	for {
		if err := b.await(ctx); err != nil {
			return err
		}
		t := &turn{budget: b}
		err := t.use(ctx, read)
		for t.debt > 0 {
			t.pay(ctx)
		}
		if !errors.Is(err, errTurnOver) {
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
		return context.Cause(ctx)
	}
}

func (t *turn) use(ctx context.Context, read func(context.Context, *turn) error) error {
	defer func() { <-t.budget.readers }()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	// Without this pause, a series of readers that are stopped after one step would have no limit.
	clock.Sleep(ctx, t.budget.charge(0))
	t.workingSince = time.Now()
	go func() {
		for clock.Sleep(ctx, stallTime) {
			if !t.hasWorked.Swap(false) && t.budget.waiting.Load() > 0 {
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
	t.debt += min(work, limit)
	for t.debt > 0 {
		t.hasWorked.Store(true)
		t.pay(ctx)
		if t.budget.waiting.Load() > 0 && !t.advancedAt.IsZero() && time.Since(t.advancedAt) >= turnLength {
			return errTurnOver
		}
	}
	t.workingSince = time.Now()
	return ctx.Err()
}

// pay charges a small part of the debt, and pauses. Every charge also delays the other readers. If
// a costly filter paid for a record at once, they would get only one workSlice for each such
// record.
func (t *turn) pay(ctx context.Context) {
	payment := min(t.debt, maxPayment)
	t.debt -= payment
	clock.Sleep(ctx, t.budget.charge(payment))
}

// limitWork counts at most limit of the time since the last pause as work.
func (t *turn) limitWork(limit time.Duration) {
	if time.Since(t.workingSince) > limit {
		t.workingSince = time.Now().Add(-limit)
	}
}

// uncharged calls wait, which must use little processor time, without charging for it.
func (t *turn) uncharged(wait func() error) error {
	began := time.Now()
	err := wait()
	t.workingSince = t.workingSince.Add(time.Since(began))
	return err
}
