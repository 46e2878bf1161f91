package owner

import (
	"context"
	"testing"
	"time"

	"gregor/internal/storage/objstore/storetest"
)

func TestOnlyBrokersWithOneStoreHaveOneWitness(t *testing.T) {
	withOriginal(t, func(t *testing.T, original *site, one broker) {
		two := original.start(2)
		two.wantAfter(time.Minute, nil)
		if one.Observation().Witness == "" || one.Observation().Witness != two.Observation().Witness {
			t.Errorf("got %+v and %+v, want one witness", one.Observation(), two.Observation())
		}
		unmounted := original.guard(3)
		unmounted.Store = storetest.NewMemory()
		unmounted.MayClaim = func(context.Context, Cluster, Past) (bool, error) { return false, ErrNotYet }
		err := unmounted.Allow(t.Context())
		if got := unmounted.Observation(); got.Witness != "" || !got.Missed.After(one.Observation().Since) {
			t.Errorf("got %+v after %v, want that the claim is missed", got, err)
		}
	})
}
