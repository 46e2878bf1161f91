package clock_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/clock"
)

func TestSilenceLimitCountsFromTheLastProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		outer, cancelOuter := clock.WithSilenceLimit(t.Context(), time.Second)
		defer cancelOuter()
		inner, cancelInner := clock.WithSilenceLimit(outer, time.Minute)
		defer cancelInner()
		derived, cancel := context.WithCancel(inner)
		defer cancel()
		for range 5 {
			time.Sleep(900 * time.Millisecond)
			clock.NoteProgress(derived)
		}
		<-derived.Done()
		if took := time.Since(began); took != 5500*time.Millisecond || derived.Err() != context.DeadlineExceeded {
			t.Errorf("got %v after %v, want an exceeded deadline after 5.5s", derived.Err(), took)
		}
	})
}

func TestCanceledSilenceLimitIsNoTimeout(t *testing.T) {
	ctx, cancel := clock.WithSilenceLimit(t.Context(), time.Hour)
	cancel()
	if ctx.Err() != context.Canceled {
		t.Errorf("got %v, want context.Canceled", ctx.Err())
	}
}
