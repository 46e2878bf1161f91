package backup

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"gregor/test/kit"
)

func TestAStoreThatHangsDelaysAStopOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, bucket := newBucket()
		w := writerOf(bucket, 1, 1)
		w.o.Allow = func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		}
		began := time.Now()
		w.WriteLast(t.Context())
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("the last write has taken %v, want at most 5 s", took)
		}
	})
}

func TestAGroupThatCannotBeReadDoesNotCostTheLastState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, bucket := newBucket()
		w := writerOf(bucket, 1, 1)
		w.o.Interval = time.Hour
		w.o.Observe = func(ctx context.Context) *Observation {
			<-ctx.Done()
			return observationOf(fileAt(noon, 0, 20))
		}
		w.WriteLast(t.Context())
		b, _, err := Read(t.Context(), store, "")
		kit.Must(t, err)
		wantOffset(t, "after the stop", b, 20)
	})
}
