package drive

import (
	"context"
	"runtime"
	"sync"
	"time"
)

// pace sends requests on a fixed schedule, without waiting for acknowledgements. A single thread
// sends on all connections in round-robin order.
func (l Load) pace(ctx context.Context, writers []*driven, start time.Time) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	exact()
	var wg sync.WaitGroup
	failed := make(chan error, len(writers))
	due := make([]chan time.Time, len(writers))
	for i, w := range writers {
		// The capacity is one less than the limit of requests in flight, because the goroutine
		// below holds one request while it waits for the acknowledgement.
		due[i] = make(chan time.Time, pacedSlots-1)
		wg.Go(func() {
			for d := range due[i] {
				if err := w.take(d); err != nil {
					failed <- err
					w.Close()
					for range due[i] { // drain the channel, so that the sender does not block
					}
				}
			}
		})
	}
	every := time.Second / time.Duration(l.PerSecond)
	var err error
	for n := 0; err == nil && ctx.Err() == nil; n++ {
		d := start.Add(time.Duration(n) * every)
		if !d.Before(writers[0].end) {
			break
		}
		sleepUntil(d)
		i := n % len(writers)
		due[i] <- d
		err = writers[i].Send(d)
	}
	for _, c := range due {
		close(c)
	}
	wg.Wait()
	select {
	case err = <-failed: // a receive error also makes Send fail, so report the root cause
	default:
	}
	return err
}
