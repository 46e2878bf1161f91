package coordinator

import "context"

// AwaitLoaded waits until partition is loaded. It returns ErrNotCoordinator if there is no shard,
// or the error of ctx.
func (r *Runtime[E, R]) AwaitLoaded(ctx context.Context, partition int32) error {
	r.mu.Lock()
	s := r.shards[partition]
	r.mu.Unlock()
	if s == nil {
		return ErrNotCoordinator
	}
	select {
	case <-s.loaded:
		return nil
	case <-s.ended:
		return ErrNotCoordinator
	case <-ctx.Done():
		return ctx.Err()
	}
}
