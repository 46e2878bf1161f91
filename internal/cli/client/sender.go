package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Sender produces a tool's records, and limits every wait for the brokers. By itself, the client
// library waits forever for a record that a broker may already have received. The Sender gives up
// when one call has waited for delivery.timeout.ms, or CloseTimeout after Ctrl-C.
//
// Its methods must be called from one goroutine.
type Sender struct {
	client             *kgo.Client
	delivery, maxBlock time.Duration

	tool    context.Context // ends with Ctrl-C
	sending context.Context // ends when the Sender gives up
	giveUp  context.CancelCauseFunc
	stop    func()
	closed  chan struct{}

	// calls is incremented at the start and at the end of each blocking call, so it is odd while a
	// call is in progress.
	calls atomic.Int64
	sent  int64
	// answered counts the records that were acknowledged or rejected.
	answered atomic.Int64
}

// NewSender takes ownership of cl, which must have been created with ProducerOptions(props). On
// success the caller must call Close.
func NewSender(ctx context.Context, cl *kgo.Client, props map[string]string) (*Sender, error) {
	maxBlock, err := Duration(props, "max.block.ms", time.Minute)
	if err != nil {
		cl.Close()
		return nil, err
	}
	delivery, _ := Duration(props, "delivery.timeout.ms", 2*time.Minute) // ProducerOptions has checked it.
	grace, stop := WithGrace(ctx, cl)
	sending, giveUp := context.WithCancelCause(grace)
	s := &Sender{
		client:   cl,
		delivery: delivery,
		maxBlock: maxBlock,
		tool:     ctx,
		sending:  sending,
		giveUp:   giveUp,
		stop:     stop,
		closed:   make(chan struct{}),
	}
	go func() {
		defer close(s.closed)
		giveUp(s.awaitTimeout())
		abort(cl)
		// Close the client to unblock ProduceSync. Nothing else makes all buffered records fail.
		cl.Close()
	}()
	return s, nil
}

// awaitTimeout returns an error when one blocking call of the Sender has taken too long, or nil
// when the Sender has ended. It polls, because a timer for each record would slow down the
// performance tools.
func (s *Sender) awaitTimeout() error {
	// Wait a little longer than the client library, so that its timeout fires first. The library
	// fails only the overdue records, whereas this timeout ends the whole Sender.
	const margin = 500 * time.Millisecond
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	var call int64
	var since time.Time
	for {
		select {
		case <-s.sending.Done():
			return nil
		case <-tick.C:
		}
		waited := time.Since(since) - margin
		switch current := s.calls.Load(); {
		case current != call || current%2 == 0:
			call = current
			since = time.Now()
		case s.delivery > 0 && waited > s.delivery:
			return fmt.Errorf("the brokers did not answer within delivery.timeout.ms (%d)", s.delivery.Milliseconds())
		case waited > s.maxBlock && !hasAnswered(s.client):
			return fmt.Errorf("no broker answered within max.block.ms (%d)", s.maxBlock.Milliseconds())
		}
	}
}

// WatchAccess checks in the background that the client can access the cluster, and makes the Sender
// give up if not. It is for tools that start to produce without first looking up their topic.
func (s *Sender) WatchAccess(warnings io.Writer) {
	go func() {
		if err := CheckAccess(s.sending, s.client, warnings); err != nil {
			s.giveUp(err)
		}
	}()
}

// Ended reports whether the tool must send no more: it was interrupted, or the Sender has given up.
func (s *Sender) Ended() bool { return s.tool.Err() != nil || s.sending.Err() != nil }

// Send queues a record, and blocks while the client's buffer is full. It calls done with the result
// later. If the Sender times out or is closed first, done may never be called.
func (s *Sender) Send(r *kgo.Record, done func(*kgo.Record, error)) {
	s.calls.Add(1)
	defer s.calls.Add(1)
	s.sent++
	s.client.Produce(s.sending, r, func(r *kgo.Record, err error) {
		if err != nil && s.sending.Err() != nil {
			return
		}
		if err == nil || tool.IsBrokerAnswer(err) && !errors.Is(err, kgo.ErrRecordTimeout) {
			s.answered.Add(1)
		}
		done(r, err)
	})
}

// Wait runs a blocking client call, such as Flush, under the Sender's time limit. If the Sender
// gives up, Wait returns the cause.
func (s *Sender) Wait(call func(context.Context) error) error {
	s.calls.Add(1)
	defer s.calls.Add(1)
	err := call(s.sending)
	switch {
	case s.sending.Err() == nil:
		return err
	case s.tool.Err() != nil:
		return fmt.Errorf("the brokers did not answer within %v after the interruption", CloseTimeout)
	}
	return context.Cause(s.sending)
}

// Flush waits for the results of all records. It fails if the fate of a record is unknown, because
// no broker has acknowledged or refused it.
func (s *Sender) Flush() error {
	err := s.Wait(s.client.Flush)
	missing := s.sent - s.answered.Load()
	if missing == 0 {
		return err
	}
	if err == nil {
		err = errors.New("see the errors above")
	}
	return fmt.Errorf("%d of %d records were not acknowledged, and may be missing from the topic: %w", missing, s.sent, err)
}

// Close closes the client, and drops any records that are still buffered. Call Flush first to
// deliver them.
func (s *Sender) Close() {
	s.stop()
	<-s.closed
}
