package membership

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/metadata"
)

func barrierAt(offset int64) Barrier {
	return func(image *metadata.Image) bool { return image.Offset() >= offset }
}

func TestCallersShareOnlyABarrierThatBeganAfterTheirCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		writes := int64(0)
		b := &barriers{write: func(context.Context, int64) (Barrier, error) {
			writes++
			time.Sleep(time.Second)
			return barrierAt(writes), nil
		}}
		var callers sync.WaitGroup
		for i := range 10 {
			callers.Go(func() {
				isPassed, err := b.next(t.Context(), 1)
				if err != nil || isPassed(imageOf(1)) != (i == 0) {
					t.Errorf("caller %d has the wrong barrier, with error %v", i, err)
				}
			})
			synctest.Wait()
		}
		callers.Wait()
		if took := time.Since(began); writes != 2 || took != 2*time.Second+barrierPause {
			t.Errorf("%d writes took %v", writes, took)
		}
	})
}

func TestCallerGivesUpBehindABarrierThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &barriers{write: func(ctx context.Context, _ int64) (Barrier, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}}
		go func() { _, _ = b.next(t.Context(), 1) }()
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := b.next(ctx, 1); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
	})
}
