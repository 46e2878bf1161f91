package broker

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestGroupLocksAreExclusiveAndFair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var locks groupLocks
		unlock := locks.lock(t.Context(), "g")
		locks.lock(t.Context(), "other")()

		impatient, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if locks.lock(impatient, "g") != nil {
			t.Fatal("two hold the lock")
		}

		var order []int
		for i := range 3 {
			go func() {
				defer locks.lock(t.Context(), "g")()
				order = append(order, i)
			}()
			synctest.Wait()
		}
		unlock()
		synctest.Wait()
		if !slices.Equal(order, []int{0, 1, 2}) || len(locks.of) > 0 {
			t.Errorf("the order is %v, and %d locks are left; want 0, 1, 2 and none", order, len(locks.of))
		}
	})
}
