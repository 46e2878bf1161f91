package coordinator

import "context"

// AwaitLoaded waits until partition is loaded or ctx ends. It returns ErrNotCoordinator if this
// broker does not coordinate the partition.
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
