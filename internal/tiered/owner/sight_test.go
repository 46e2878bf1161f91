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
		if one.Sight().Witness == "" || one.Sight().Witness != two.Sight().Witness {
			t.Errorf("got %+v and %+v, want one witness", one.Sight(), two.Sight())
		}
		unmounted := original.guard(3)
		unmounted.Store = storetest.NewMemory()
		unmounted.MayClaim = func(context.Context, Cluster, Past) (bool, error) { return false, ErrNotYet }
		err := unmounted.Allow(t.Context())
		if got := unmounted.Sight(); got.Witness != "" || !got.Missed.After(one.Sight().Since) {
			t.Errorf("got %+v after %v, want that the claim is missed", got, err)
		}
	})
}
