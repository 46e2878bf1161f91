package journal

import "context"

// Await waits for the result of a call that was queued for the goroutine of a journal. It returns
// ErrClosed if the stopped channel is closed first. The call may still run after ctx has ended.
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
