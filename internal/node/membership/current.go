package membership

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/wake"
	"gregor/internal/protocol/logreport"
)

// currentPoll is how often AwaitCurrent looks whether it may return.
const currentPoll = 20 * time.Millisecond

// endQuestions counts how often callers have asked where the metadata log ends. One heartbeat asks for all that came before it.
type endQuestions struct {
	asked    atomic.Int64
	answered atomic.Int64
	end      atomic.Pointer[logreport.MetadataEnd] // the last answer; nil from a controller that ignores the question
}

func (q *endQuestions) areOpen() bool { return q.asked.Load() > q.answered.Load() }

// answer takes the reply to a heartbeat that began after a number of questions.
func (q *endQuestions) answer(asked int64, end *logreport.MetadataEnd) {
	if asked > q.answered.Load() {
		q.end.Store(end)
		q.answered.Store(asked)
	}
}

// AwaitCurrent returns when the active controller has accepted a heartbeat that began after the call, without calling this broker
// fenced, and the broker has applied the metadata that was committed before the call. A broker that is cut off never gets that far,
// however long it still takes itself for a leader. Decision 33 has the limits.
func (g *Registration) AwaitCurrent(ctx context.Context) error {
	for {
		end, err := g.askForEnd(ctx)
		if err != nil {
			return err
		}
		if end == nil {
			return g.awaitBarrier(ctx)
		}
		// A later controller may have put another record at that offset, so it is asked again.
		for image := g.image(); image.Epoch() <= end.Epoch; image = g.image() {
			if image.Offset() >= end.Offset {
				return nil
			}
			if !clock.Sleep(ctx, currentPoll) {
				return fmt.Errorf("this broker has not applied the metadata up to offset %d: %w", end.Offset, ctx.Err())
			}
		}
	}
}

func (g *Registration) askForEnd(ctx context.Context) (*logreport.MetadataEnd, error) {
	question := g.questions.asked.Add(1)
	wake.Up(g.soon) // with the next regular heartbeat, each caller would wait for seconds
	for g.questions.answered.Load() < question {
		if !clock.Sleep(ctx, currentPoll) {
			return nil, fmt.Errorf("the controller has not confirmed that this broker is in service: %w", ctx.Err())
		}
	}
	return g.questions.end.Load(), nil
}

// awaitBarrier is for ZooKeeper, and for controllers of Apache Kafka and of older releases.
func (g *Registration) awaitBarrier(ctx context.Context) error {
	isPassed, err := g.barriers.next(ctx, g.Epoch())
	if err != nil {
		return err
	}
	for !isPassed(g.image()) {
		if !clock.Sleep(ctx, currentPoll) {
			return fmt.Errorf("this broker has not applied the metadata after offset %d: %w", g.image().Offset(), ctx.Err())
		}
	}
	return nil
}
