package membership

import (
	"context"
	"errors"
	"time"

	"gregor/internal/base/turn"
	"gregor/internal/storage/log/logdirs"
)

// dirTimeout is how long a write to all directories waits for the slowest directory.
const dirTimeout = 5 * time.Second

var errDirSilent = errors.New("the disk does not answer")

// dirWriters writes a file to several directories in parallel, so that a hung disk does not delay
// the other disks. It maps each directory to a lock that is held during the write. dirWriters is
// not safe for concurrent use.
type dirWriters map[string]*turn.Mutex

// writeAll calls write for all directories in parallel, and returns their errors when all writes
// have finished or ctx has ended. An unfinished write continues in the background. The next write
// to that directory waits for it, so older content never replaces newer content.
func (w dirWriters) writeAll(ctx context.Context, dirs []logdirs.Dir, write func(logdirs.Dir) error) []error {
	type result struct {
		index int
		err   error
	}
	errs, results := make([]error, len(dirs)), make(chan result, len(dirs))
	for i, d := range dirs {
		errs[i] = errDirSilent
		if w[d.Path] == nil {
			w[d.Path] = new(turn.Mutex)
		}
		busy := w[d.Path]
		go func() {
			if busy.Lock(ctx) != nil {
				return
			}
			defer busy.Unlock()
			// Once ctx has ended, a later call may already have written newer content.
			if ctx.Err() == nil {
				results <- result{i, write(d)}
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
