package objstore_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/storetest"
)

func TestListingGoesOnAfterItsLastKey(t *testing.T) {
	for _, c := range []struct {
		name           string
		fails          func(request int) bool
		fault, wantErr error
		keys           string
		requests       int
	}{
		{"every second request fails", func(n int) bool { return n%2 == 0 }, storetest.ErrThrottled, nil, "abcdefgh", 15},
		{"the store goes down", func(n int) bool { return n > 2 }, storetest.ErrDown, storetest.ErrDown, "ab", 7},
		{"the store refuses", func(n int) bool { return n > 2 }, objstore.ErrRefused, objstore.ErrRefused, "ab", 3},
		{"the store is down", func(int) bool { return true }, storetest.ErrDown, storetest.ErrDown, "", 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := storetest.NewMemory()
				store.SetPageSize(1)
				for key := range strings.SplitSeq("abcdefgh", "") {
					if err := put(t.Context(), store, key, key); err != nil {
						t.Fatal(err)
					}
				}
				store.SetFaults(func(storetest.Request) (fault storetest.Fault) {
					if c.fails(store.Count(storetest.OpList)) {
						fault.Err = c.fault
					}
					return fault
				})
				var keys strings.Builder
				var last error
				for object, err := range objstore.List(t.Context(), store, "") {
					keys.WriteString(object.Key)
					last = err
				}
				requests := store.Count(storetest.OpList)
				if keys.String() != c.keys || !errors.Is(last, c.wantErr) || requests != c.requests {
					t.Errorf("got %q and %v after %d requests, want %q and %v after %d",
						&keys, last, requests, c.keys, c.wantErr, c.requests)
				}
			})
		})
	}
}
