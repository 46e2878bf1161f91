package membership

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"gregor/internal/clock"
	"gregor/internal/forward"
	"gregor/internal/logreport"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	// currentPoll is how often AwaitCurrent looks whether it may return.
	currentPoll = 20 * time.Millisecond
	// deniedPause is the time without DescribeQuorum after a denial, because Apache Kafka logs an error for each.
	deniedPause = 10 * time.Minute
)

// endQuestions counts how often callers have asked where the metadata log ends. One heartbeat asks for all that came before it.
type endQuestions struct {
	asked    atomic.Int64
	answered atomic.Int64
	end      atomic.Pointer[logreport.MetadataEnd] // the last answer; nil from a controller that does not know the question
	deniedAt atomic.Pointer[time.Time]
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
// heardEnd returns the last high watermark that this node has fetched.
func (g *Registration) AwaitCurrent(ctx context.Context, heardEnd func() int64) error {
	for {
		end, err := g.askForEnd(ctx, heardEnd)
		if err != nil {
			return err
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

func (g *Registration) askForEnd(ctx context.Context, heardEnd func() int64) (*logreport.MetadataEnd, error) {
	question := g.questions.asked.Add(1)
	signal(g.soon) // with the next regular heartbeat, each caller would wait for seconds
	for g.questions.answered.Load() < question {
		if !clock.Sleep(ctx, currentPoll) {
			return nil, fmt.Errorf("the controller has not confirmed that this broker is in service: %w", ctx.Err())
		}
	}
	end := g.questions.end.Load()
	if end == nil {
		committed, err := g.askForHighWatermark(ctx, heardEnd)
		return &logreport.MetadataEnd{Offset: committed - 1, Epoch: math.MaxInt32}, err // no later controller replaces a committed record
	}
	if end.Offset < 0 {
		return nil, errors.New("the controller has no connection to ZooKeeper, so its metadata may be outdated")
	}
	return end, nil
}

// askForHighWatermark is for controllers of Apache Kafka and of older releases. If they refuse the request, it returns heardEnd,
// because no wait would change their answer.
func (g *Registration) askForHighWatermark(ctx context.Context, heardEnd func() int64) (int64, error) {
	if at := g.questions.deniedAt.Load(); at != nil && time.Since(*at) < deniedPause {
		return heardEnd(), nil
	}
	quorum, err := forward.DescribeQuorum(ctx, g.to)
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		g.questions.deniedAt.Store(new(time.Now()))
		return heardEnd(), nil
	case errors.Is(err, kerr.UnsupportedVersion):
		return heardEnd(), nil
	case err != nil:
		return 0, fmt.Errorf("cannot ask the controller where the metadata log ends: %w", err)
	case quorum.HighWatermark < 0:
		return 0, errors.New("the controller has just been elected, and does not know yet where the metadata log ends")
	}
	return quorum.HighWatermark, nil
}
