package drive

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"gregor/bench/load"
)

// Writer is a connection that sends requests. Send and Wait may be called from one goroutine each.
type Writer interface {
	// Send sends the next request. It stores the request's scheduled time in the first eight bytes
	// of each record, as Unix nanoseconds.
	Send(due time.Time) error
	// Wait waits until all records of the oldest outstanding request are acknowledged.
	Wait() error
	Close() error
}

// Load holds the parameters of a load that are common to all protocols.
type Load struct {
	Conns    int
	InFlight int // the maximum requests in flight per connection; ignored with PerSecond
	// PerSecond is the fixed request rate of all connections together. If it is 0, requests are
	// sent as fast as acknowledgements arrive.
	PerSecond  int
	PerRequest int // records per request
	Bytes      int // the total size of a request's records
	Warmup     time.Duration
	Time       time.Duration
	Began      func() // called when Warmup is over, if set
	Ended      func() // called when Time is over, if set
}

// Slots returns the maximum number of requests that one writer can have in flight.
func (l Load) Slots() int {
	if l.PerSecond > 0 {
		return pacedSlots
	}
	return l.InFlight
}

// pacedSlots limits the requests in flight per connection when a server stalls under a fixed-rate
// load.
const pacedSlots = 1 << 10

// grace is how long to wait for outstanding acknowledgements after the load has ended.
const grace = 20 * time.Second

// Run generates the load. It calls open to create each connection.
func (l Load) Run(ctx context.Context, open func(ctx context.Context, conn int) (Writer, error)) (load.Result, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	total := load.Result{Latency: load.NewHistogram(), Elapsed: l.Time}
	var writers []*driven
	defer func() {
		for _, w := range writers {
			w.Close()
		}
	}()
	for i := range l.Conns {
		w, err := open(ctx, i)
		if err != nil {
			return total, err
		}
		writers = append(writers, &driven{Writer: w, latency: load.NewHistogram()})
	}
	defer context.AfterFunc(ctx, func() {
		for _, w := range writers {
			w.Close()
		}
	})()
	start := time.Now()
	var wg sync.WaitGroup
	for _, w := range writers {
		w.measure, w.end = start.Add(l.Warmup), start.Add(l.Warmup+l.Time)
		if l.PerSecond == 0 {
			wg.Go(func() {
				if err := w.closed(ctx, l.InFlight); err != nil {
					cancel(err)
				}
			})
		}
	}
	if l.PerSecond > 0 {
		wg.Go(func() {
			if err := l.pace(ctx, writers, start); err != nil {
				cancel(err)
			}
		})
	}
	wg.Go(func() { l.tell(ctx, start) })
	late := time.AfterFunc(l.Warmup+l.Time+grace, func() { cancel(fmt.Errorf("acknowledgements are missing %v after the end", grace)) })
	defer late.Stop()
	wg.Wait()
	for _, w := range writers {
		total.Requests += w.requests
		total.Latency.Merge(w.latency)
	}
	total.Records = total.Requests * int64(l.PerRequest)
	total.Bytes = total.Requests * int64(l.Bytes)
	return total, context.Cause(ctx)
}

// tell calls Began and Ended at the start and the end of the measured period.
func (l Load) tell(ctx context.Context, start time.Time) {
	at := start.Add(l.Warmup)
	for _, call := range []func(){l.Began, l.Ended} {
		if call != nil {
			select {
			case <-time.After(time.Until(at)):
				call()
			case <-ctx.Done():
				return
			}
		}
		at = at.Add(l.Time)
	}
}

// driven is a writer and what was measured on it.
type driven struct {
	Writer
	measure, end time.Time
	requests     int64
	latency      *hdrhistogram.Histogram
}

// take waits for a request's acknowledgement, and records it if the request was due in the measured
// period.
func (w *driven) take(due time.Time) error {
	if err := w.Wait(); err != nil {
		return err
	}
	if now := time.Now(); !due.Before(w.measure) && now.Before(w.end) {
		w.requests++
		_ = w.latency.RecordValue(int64(now.Sub(due)))
	}
	return nil
}

// closed runs a closed loop: it keeps inFlight requests outstanding until the load ends.
func (w *driven) closed(ctx context.Context, inFlight int) error {
	sent := make([]time.Time, inFlight)
	for i := range sent {
		sent[i] = time.Now()
		if err := w.Send(sent[i]); err != nil {
			return err
		}
	}
	for i := 0; ; i = (i + 1) % len(sent) {
		if err := w.take(sent[i]); err != nil {
			return err
		}
		sent[i] = time.Now()
		if !sent[i].Before(w.end) || ctx.Err() != nil {
			return nil
		}
		if err := w.Send(sent[i]); err != nil {
			return err
		}
	}
}
