package turn

import "context"

// Limit lets only so many goroutines work at once. It has an element for each of them, so its
// capacity is the limit. A nil Limit lets all of them work.
type Limit chan struct{}

// Do calls work as soon as the limit allows. If ctx ends first, Do returns the error of ctx.
func (l Limit) Do(ctx context.Context, work func() error) error {
	if l == nil {
		return work()
	}
	select {
	case l <- struct{}{}:
		defer func() { <-l }()
		return work()
	case <-ctx.Done():
		return ctx.Err()
	}
}
