package membership

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"gregor/internal/clock"
	"gregor/internal/forward"
	"gregor/internal/tagged"

	"github.com/twmb/franz-go/pkg/kerr"
)

// currentPoll is how often AwaitCurrent looks whether it may return.
const currentPoll = 20 * time.Millisecond

// offsetQuestions counts the calls of AwaitCurrent. One heartbeat asks for all the calls that came before it.
type offsetQuestions struct {
	asked    atomic.Int64
	answered atomic.Int64
	offset   atomic.Int64 // the last answer; -1 from a controller that does not know the question
}

func (q *offsetQuestions) areOpen() bool { return q.asked.Load() > q.answered.Load() }

// answer takes the offset from the reply to a heartbeat that began after a number of calls.
func (q *offsetQuestions) answer(asked, offset int64) {
	if asked > q.answered.Load() {
		q.offset.Store(offset)
		q.answered.Store(asked)
	}
}

// AwaitCurrent returns when the active controller has accepted a heartbeat that began after the call, without calling this broker
// fenced, and the broker has applied the metadata that was committed before the call. A broker that is cut off never gets that far,
// however long it still takes itself for a leader. heardEnd returns the last high watermark of which this node has heard.
func (g *Registration) AwaitCurrent(ctx context.Context, heardEnd func() int64) error {
	question := g.questions.asked.Add(1)
	signal(g.soon) // with the next regular heartbeat, each caller would wait for seconds
	for g.questions.answered.Load() < question {
		if !clock.Sleep(ctx, currentPoll) {
			return fmt.Errorf("the controller has not confirmed that this broker is in service: %w", ctx.Err())
		}
	}
	target, err := g.currentOffset(ctx, heardEnd)
	if err != nil {
		return err
	}
	for g.image().Offset() < target {
		if !clock.Sleep(ctx, currentPoll) {
			return fmt.Errorf("this broker has not applied the metadata up to offset %d: %w", target, ctx.Err())
		}
	}
	return nil
}

// currentOffset returns the offset from the last heartbeat. Apache Kafka and older releases name none, so they are asked for their high
// watermark. If they will never tell that either, what this node has heard must do, because no wait would change their answer.
func (g *Registration) currentOffset(ctx context.Context, heardEnd func() int64) (int64, error) {
	switch offset := g.questions.offset.Load(); {
	case offset == tagged.UnknownMetadataOffset:
		return 0, errors.New("the controller has no connection to ZooKeeper, so its metadata may be outdated")
	case offset >= 0:
		return offset, nil
	}
	quorum, err := forward.DescribeQuorum(ctx, g.to)
	switch {
	case errors.Is(err, kerr.UnsupportedVersion), errors.Is(err, kerr.ClusterAuthorizationFailed):
		return heardEnd() - 1, nil
	case err != nil:
		return 0, fmt.Errorf("cannot ask the controller where the metadata log ends: %w", err)
	case quorum.HighWatermark < 0:
		return 0, errors.New("the controller has just been elected, and does not know yet where the metadata log ends")
	}
	return quorum.HighWatermark - 1, nil
}
