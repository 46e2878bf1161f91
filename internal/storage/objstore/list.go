package objstore

import (
	"context"
	"errors"
	"iter"
	"time"

	"gregor/internal/base/clock"
)

const (
	// listTries is how often a listing may fail at the same key.
	listTries      = 5
	firstListPause = 50 * time.Millisecond // it doubles
)

// List yields the objects whose keys begin with prefix, in the order of their keys. An error is the last thing that it yields.
//
// A listing that breaks off goes on after its last key. A caller could only begin again, and a long listing would then never end in a
// store that fails now and then. An error before the first object is left to the caller.
func List(ctx context.Context, store Store, prefix string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		last := ""
		failures := 0
		for {
			var failure error
			for object, err := range store.ListAfter(ctx, prefix, last) {
				if err != nil {
					failure = err
					break
				}
				if !yield(object, nil) {
					return
				}
				last = object.Key
				failures = 0
			}
			if failure == nil {
				return
			}
			failures++
			isFinal := last == "" || failures == listTries || errors.Is(failure, ErrRefused)
			if isFinal || !clock.Sleep(ctx, firstListPause<<(failures-1)) {
				yield(Object{}, failure)
				return
			}
		}
	}
}
