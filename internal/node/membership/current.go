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

// currentPoll is the polling interval of AwaitCurrent.
const currentPoll = 20 * time.Millisecond

// endQuestions counts the callers that want to know where the metadata log ends. One heartbeat asks
// the controller on behalf of all callers that arrived before it began.
type endQuestions struct {
	asked    atomic.Int64
	answered atomic.Int64
	// end is the end of the metadata log in the last response. It is nil if the controller does not
	// report it.
	end atomic.Pointer[logreport.MetadataEnd]
}

func (q *endQuestions) areOpen() bool { return q.asked.Load() > q.answered.Load() }

// answer stores the end of the metadata log, as reported in a heartbeat response. The first
// argument is the number of callers that had asked for the end when the heartbeat began. Later
// callers need a newer value, and wait for the next heartbeat.
func (q *endQuestions) answer(asked int64, end *logreport.MetadataEnd) {
	if asked > q.answered.Load() {
		q.end.Store(end)
		q.answered.Store(asked)
	}
}

// AwaitCurrent waits until both of these hold:
//   - The active controller has confirmed that this broker is unfenced, in a heartbeat that began
//     after the call.
//   - The broker has applied all metadata that was committed before the call.
//
// So the call never succeeds on a broker that is cut off from the controller, even if the broker
// still considers itself a leader. Decision 33 in docs/decisions describes the limits of this
// check.
func (g *Registration) AwaitCurrent(ctx context.Context) error {
	for {
		end, err := g.askForEnd(ctx)
		if err != nil {
			return err
		}
		if end == nil {
			return g.awaitBarrier(ctx)
		}
		// Wait until the metadata is applied up to the offset that the controller has reported. Ask
		// again if the metadata reaches a later controller epoch, because the new controller may
		// have written other records at that offset.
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
	wake.Up(g.soon) // Do not wait seconds for the next regular heartbeat.
	for g.questions.answered.Load() < question {
		if !clock.Sleep(ctx, currentPoll) {
			return nil, fmt.Errorf("the controller has not confirmed that this broker is in service: %w", ctx.Err())
		}
	}
	return g.questions.end.Load(), nil
}

// awaitBarrier makes the controller write to the metadata log, and waits until this broker has
// applied all earlier records. It is used when heartbeat responses do not say where the log ends:
// in ZooKeeper mode, or if the controller runs Apache Kafka.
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
