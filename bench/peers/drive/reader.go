package drive

import (
	"context"
	"sync"
	"time"

	"gregor/bench/load"
)

// Hooks are optional callbacks for a reader's events.
type Hooks struct {
	Started func() // the reader has asked for records
	// Each is called for each record that the first reader of a partition receives. The record is
	// valid only during the call.
	Each func(record []byte)
}

// Began calls Started.
func (h Hooks) Began() {
	if h.Started != nil {
		h.Started()
	}
}

// Read runs the given number of readers concurrently, and returns the sum of their results. The
// first error cancels all readers.
func Read(ctx context.Context, readers int, read func(ctx context.Context, reader int) (load.Result, error)) (load.Result, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var (
		wg    sync.WaitGroup
		mu    sync.Mutex
		total load.Result
	)
	start := time.Now()
	for i := range readers {
		wg.Go(func() {
			got, err := read(ctx, i)
			if err != nil {
				cancel(err)
			}
			mu.Lock()
			defer mu.Unlock()
			total.Records += got.Records
			total.Bytes += got.Bytes
			total.Requests += got.Requests
		})
	}
	wg.Wait()
	total.Elapsed = time.Since(start)
	return total, context.Cause(ctx)
}
