package run

import (
	"context"
	"errors"

	"gregor/internal/balance/plan"
)

// Execute carries a goal out, and returns when that is done. If ctx ends it returns soon, and the running moves go on, throttled.
func Execute(ctx context.Context, client Client, goal plan.Goal, o Options) (Result, error) {
	return Result{}, errors.ErrUnsupported
}

// Cancel stops the moves that Execute has started, in any process, and removes their throttles. say may be nil.
func Cancel(ctx context.Context, client Client, say func(string)) (Result, error) {
	return Result{}, errors.ErrUnsupported
}

// Running returns the moves that run now, by topic and partition. It changes nothing.
func Running(ctx context.Context, client Client) ([]Move, error) {
	return nil, errors.ErrUnsupported
}
