package objstore

import (
	"context"
	"errors"
	"iter"
	"time"

	"gregor/internal/base/backoff"
)

const (
	// listTries limits the consecutive failures of a listing that makes no progress.
	listTries      = 5
	firstListPause = 50 * time.Millisecond
)

// List yields the objects whose keys begin with prefix, in key order. It stops after yielding an
// error.
//
// If the store fails partway, List retries from the last key, so that a long listing can finish
// even on an unreliable store. An error before the first object is not retried.
func List(ctx context.Context, store Store, prefix string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		last := ""
		pauses := backoff.Backoff{First: firstListPause, Max: time.Second}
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
				pauses.Reset()
			}
			if failure == nil {
				return
			}
			isFinal := last == "" || pauses.Failures() == listTries-1 || errors.Is(failure, ErrRefused)
			if isFinal || !pauses.Wait(ctx) {
				yield(Object{}, failure)
				return
			}
		}
	}
}
