package audit

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/health"
)

// Destination is a file or topic that stores the lines of the audit log. Only one goroutine calls
// Write.
type Destination interface {
	// Write stores lines from the start of the slice, and returns how many. It stores at least one
	// unless it fails. The caller passes the rest again later. The lines have no trailing newlines.
	// If durable is set, the stored lines must survive a power failure.
	Write(ctx context.Context, lines [][]byte, durable bool) (n int, err error)
	// Close may be called during a Write.
	Close() error
}

// ErrTooLarge is returned by [Destination.Write] if the first line is too large ever to be stored.
var ErrTooLarge = errors.New("the event is too large for the destination")

const (
	batchBytes = 64 << 10

	// After an error the pause before the next attempt doubles from firstPause to maxPause.
	firstPause = 20 * time.Millisecond
	maxPause   = time.Second
	// quietFailure is how long a destination may fail before a warning is logged. Short failures
	// are normal, because a topic is briefly without a leader during each election.
	quietFailure = 5 * time.Second
	warnEvery    = time.Minute
	// stopTimeout limits each wait for a destination during shutdown.
	stopTimeout = 3 * time.Second
)

// output combines a queue of events with the goroutine that writes them to one destination.
type output struct {
	name    string // "file" or "topic"
	queue   *queue
	log     *slog.Logger
	written atomic.Int64
	faults  health.Board

	// The remaining fields are unset until output.start is called.
	node        int32
	destination Destination
	cancel      context.CancelFunc
	ended       chan struct{}

	closed bool
}

func newOutput(name string, log *slog.Logger) *output {
	return &output{name: name, queue: newQueue(), log: log}
}

func (o *output) start(node int32, to Destination) {
	ctx, cancel := context.WithCancel(context.Background())
	o.node, o.destination, o.cancel, o.ended = node, to, cancel, make(chan struct{})
	go func() {
		defer close(o.ended)
		for ctx.Err() == nil {
			o.drain(ctx)
			select {
			case <-o.queue.wake:
			case <-ctx.Done():
			}
		}
	}()
}

// drain writes until the queue is empty or ctx ends.
func (o *output) drain(ctx context.Context) {
	retries := backoff.Backoff{First: firstPause, Max: maxPause}
	warned, warnAt := false, time.Now().Add(quietFailure)
	for ctx.Err() == nil {
		batch := o.queue.peek(o.node, batchBytes)
		if len(batch) == 0 {
			return
		}
		// Set the health problem before the write, in case the write hangs. A successful write
		// clears it.
		if retries.Failures() == 0 {
			o.faults.Set(health.AuditLogFailing, o.name, "the destination does not answer")
		}
		err := o.write(ctx, batch)
		o.faults.Track(health.AuditLogFailing, o.name, err)
		if err == nil {
			if warned {
				o.log.Info("writing the audit log works again", "destination", o.name)
			}
			retries.Reset()
			warned, warnAt = false, time.Now().Add(quietFailure)
			continue
		}
		if now := time.Now(); now.After(warnAt) && ctx.Err() == nil {
			o.log.Warn("cannot write the audit log: events wait in memory, and are dropped when the queue is full",
				"destination", o.name, "error", err.Error())
			warned, warnAt = true, now.Add(warnEvery)
		}
		retries.Wait(ctx)
	}
}

func (o *output) write(ctx context.Context, batch []entry) error {
	lines := make([][]byte, len(batch))
	for i, e := range batch {
		lines[i] = e.event.line()
	}
	durable := slices.ContainsFunc(batch, func(e entry) bool { return e.account.lane == changes })
	n, err := o.destination.Write(ctx, lines, durable)
	if errors.Is(err, ErrTooLarge) {
		o.queue.reject(batch[0])
		return nil
	}
	o.written.Add(int64(n))
	o.queue.remove(n)
	return err
}

// flush waits briefly until the queued events are written. It uses at most a fifth of the time that
// ctx has left, because the rest of the shutdown must still hand over partitions and answer
// clients.
func (o *output) flush(ctx context.Context) {
	if o.destination == nil || o.closed {
		return
	}
	timeout := stopTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/5)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	o.queue.await(o.node, ctx.Done())
}

// close flushes the queue, and stops the writer goroutine. Events that arrive later are still
// queued, so that logUnwritten can report them.
func (o *output) close(ctx context.Context) {
	if o.destination == nil || o.closed {
		return
	}
	o.flush(ctx)
	o.closed = true
	o.cancel()
	if err := o.destination.Close(); err != nil {
		o.log.Warn("cannot close the audit log: its last events may be lost", "destination", o.name, "error", err.Error())
	}
	select {
	case <-o.ended:
	// Give up waiting: a write to stdout blocks forever if nobody reads the output.
	case <-time.After(stopTimeout):
	}
}

// logUnwritten reports in the server log the audit events that are still queued at shutdown. Two
// kinds of events are logged in full: changes to the cluster, and notices about dropped events. The
// rest are only counted.
func (o *output) logUnwritten() {
	left := 0
	for _, e := range o.queue.peek(o.node, math.MaxInt) {
		if e.account.lane == changes || e.event.Type == Dropped {
			o.log.Warn("audit event was not written", "destination", o.name, "event", string(e.event.line()))
		}
		if e.account.lane != notes {
			left++
		}
	}
	if left > 0 {
		o.log.Warn("the node stops before the audit log has all events", "destination", o.name, "events", left)
	}
}
