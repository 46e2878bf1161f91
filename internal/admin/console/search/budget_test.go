package search

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/clock"
	"gregor/test/kit"
)

// work returns a reader that needs so many milliseconds.
func work(leftMs int) func(context.Context, *turn) error {
	return func(ctx context.Context, t *turn) (err error) {
		for ; leftMs > 0 && err == nil; leftMs-- {
			time.Sleep(time.Millisecond)
			t.advance()
			err = t.pace(ctx, maxCharge)
		}
		return err
	}
}

func TestMoreReadersGetNoMoreProcessorTime(t *testing.T) {
	for _, readers := range []int{1, 4, 10} {
		synctest.Test(t, func(t *testing.T) {
			budget, began := NewBudget(2), time.Now()
			var all sync.WaitGroup
			for range readers {
				all.Go(func() { _ = budget.inTurns(t.Context(), work(1000/readers)) })
			}
			all.Wait()
			if got, want := time.Since(began), 4*time.Second-savedTime; got != want {
				t.Errorf("%d readers took %v for a second of work, want %v", readers, got, want)
			}
		})
	}
}

func TestLongAndStalledReadersMakeWayForAnother(t *testing.T) {
	for _, isStalled := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			budget, began := NewBudget(2), time.Now()
			var all sync.WaitGroup
			defer all.Wait()
			for range maxReaders {
				read := work(1000)
				all.Go(func() {
					err := budget.inTurns(t.Context(), func(ctx context.Context, turn *turn) error {
						if isStalled && !clock.Sleep(ctx, time.Minute) {
							return ctx.Err()
						}
						return read(ctx, turn)
					})
					if err != nil {
						t.Errorf("a reader that made way has failed: %v", err)
					}
				})
			}
			synctest.Wait()
			kit.Must(t, budget.inTurns(t.Context(), work(0)))
			if got := time.Since(began); got < turnLength || got > stallTime {
				t.Errorf("the reader waited for %v, want %v to %v", got, turnLength, stallTime)
			}
		})
	}
}

func TestASlowBrowserUsesNoBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turn, began := &turn{budget: NewBudget(2), workingSince: time.Now()}, time.Now()
		kit.Must(t, turn.uncharged(func() error {
			time.Sleep(time.Minute)
			return nil
		}))
		kit.Must(t, turn.pace(t.Context(), maxCharge))
		if pause := time.Since(began) - time.Minute; pause != 0 {
			t.Errorf("the reader paused for %v, want no pause", pause)
		}
	})
}

// costlyStep is a reader whose filter needs a second for one record.
func costlyStep(ctx context.Context, t *turn) error {
	time.Sleep(time.Second)
	return t.pace(ctx, maxCharge)
}

func TestACostlyFilterPaysInFullWithoutStarvingOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		budget, began := NewBudget(2), time.Now()
		var costly sync.WaitGroup
		costly.Go(func() { _ = budget.inTurns(t.Context(), costlyStep) })
		time.Sleep(1100 * time.Millisecond)
		kit.Must(t, budget.inTurns(t.Context(), work(20)))
		cheap := time.Since(began)
		costly.Wait()
		if all := time.Since(began); cheap > 1500*time.Millisecond || all < 4*time.Second {
			t.Errorf("the cheap reader ends after %v and the costly one after %v, want at most 1.5s and at least 4s", cheap, all)
		}
	})
}

func TestStoppedReadersStayWithinTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		budget, began := NewBudget(2), time.Now()
		for range 3 {
			ctx, stop := context.WithCancel(t.Context())
			_ = budget.inTurns(ctx, func(ctx context.Context, t *turn) error {
				stop()
				return costlyStep(ctx, t)
			})
		}
		if got := time.Since(began); got < 8*time.Second {
			t.Errorf("three seconds of work took %v, want at least 8s", got)
		}
	})
}

func TestOneUserCannotHaveAllExports(t *testing.T) {
	b := NewBudget(2)
	got := []bool{b.beginExport("ann"), b.beginExport("ann"), b.beginExport("bob"), b.beginExport("eve")}
	b.endExport("ann")
	got = append(got, b.beginExport("bob"), b.beginExport("ann"))
	if want := []bool{true, false, true, false, false, true}; !slices.Equal(got, want) {
		t.Errorf("the exports are admitted as %v, want %v", got, want)
	}
}
