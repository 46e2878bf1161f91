package membership

import (
	"context"
	"errors"
	"time"

	"gregor/internal/storage/log/logdirs"
)

// dirPatience is how long a write to all directories waits for the slowest.
const dirPatience = 5 * time.Second

var errDirSilent = errors.New("the disk does not answer")

// dirWriters writes one file in each directory, so that a hung disk holds up none of the others. The channel of a path holds a value
// while that file is being written. One goroutine at a time may use it.
type dirWriters map[string]chan struct{}

// writeAll calls write for all directories in parallel, and returns their errors when all have finished or ctx has ended. A write that
// has begun goes on by itself. The next one for that directory waits for it, so older content never replaces newer.
func (w dirWriters) writeAll(ctx context.Context, dirs []logdirs.Dir, write func(logdirs.Dir) error) []error {
	type result struct {
		index int
		err   error
	}
	errs, results := make([]error, len(dirs)), make(chan result, len(dirs))
	for i, d := range dirs {
		errs[i] = errDirSilent
		if w[d.Path] == nil {
			w[d.Path] = make(chan struct{}, 1)
		}
		busy := w[d.Path]
		go func() {
			select {
			case busy <- struct{}{}:
				if ctx.Err() == nil {
					results <- result{i, write(d)}
				}
				<-busy
			case <-ctx.Done():
			}
		}()
	}
	for range dirs {
		select {
		case r := <-results:
			errs[r.index] = r.err
		case <-ctx.Done():
			return errs
		}
	}
	return errs
}
