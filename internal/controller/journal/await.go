package journal

import "context"

// Await waits for the result of an operation that runs on a journal's event loop. It returns
// ErrClosed if the loop stops first. If ctx ends first, Await returns ctx.Err(), but the operation
// may still run.
func Await(ctx context.Context, result <-chan error, stopped <-chan struct{}) error {
	select {
	case err := <-result:
		return err
	case <-stopped:
		return ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}
