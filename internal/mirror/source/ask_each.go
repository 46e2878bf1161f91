package source

import (
	"slices"
	"sync"
)

// AskEach calls ask for all brokers side by side, and returns the results in their order.
func AskEach[T any](brokers []int32, ask func(broker int32) (T, error)) ([]T, error) {
	results := make([]T, len(brokers))
	errs := make([]error, len(brokers))
	var asking sync.WaitGroup
	for i, broker := range brokers {
		asking.Go(func() { results[i], errs[i] = ask(broker) })
	}
	asking.Wait()
	if at := slices.IndexFunc(errs, func(err error) bool { return err != nil }); at >= 0 {
		return results, errs[at]
	}
	return results, nil
}
