package turn

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
)

func TestAnEndedContextOnlyPreventsWaiting(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var m Mutex
	for range 100 {
		if err := m.Lock(ctx); err != nil {
			t.Fatalf("locking a free mutex: got %v, want no error", err)
		}
		if err := m.Lock(ctx); !errors.Is(err, context.Canceled) {
			t.Fatalf("locking a held mutex: got %v, want %v", err, context.Canceled)
		}
		m.Unlock()
	}
}

func TestWaitersGetTheLockInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Mutex
		var got []int
		release := make(chan struct{})
		for i := range 4 {
			go func() {
				if m.Lock(t.Context()) == nil {
					defer m.Unlock()
					<-release
					got = append(got, i)
				}
			}()
			synctest.Wait()
		}
		close(release)
		synctest.Wait()
		if want := []int{0, 1, 2, 3}; !slices.Equal(got, want) {
			t.Errorf("got the order %v, want %v", got, want)
		}
	})
}
