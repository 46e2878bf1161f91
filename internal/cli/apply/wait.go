package apply

import (
	"context"
	"fmt"
	"io"
	"time"

	"gregor/internal/base/clock"
)

// waiter pauses between the attempts that --wait allows.
type waiter struct {
	out      io.Writer
	deadline time.Time
	said     string // said is the last cause that was printed.
}

// pause waits for a second, and prints the cause if it is a new one. It returns false if no time is
// left for another attempt.
func (w *waiter) pause(ctx context.Context, cause error) bool {
	left := time.Until(w.deadline)
	if left <= 0 || ctx.Err() != nil {
		return false
	}
	if cause.Error() != w.said {
		w.said = cause.Error()
		fmt.Fprintf(w.out, "Trying again for up to %v: %s\n", max(left.Round(time.Second), time.Second), w.said)
	}
	return clock.Sleep(ctx, time.Second)
}
