package collect

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/lag"
	"gregor/internal/protocol/request"
)

var errStillAsked = errors.New("the broker has not answered the previous request")

// measure asks the leaders for the lag of each position.
func (s *scrape) measure(ctx context.Context, all []position) []lag.Lag {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	positions := make([]lag.Position, len(all))
	for i, p := range all {
		positions[i] = p.Position
	}
	lags, _ := s.meter.Measure(ctx, lag.Cluster{Locate: s.locate, At: s.leader}, positions)
	for i, p := range all {
		if p.done > 0 {
			lags[i] = lags[i].Within(max(lags[i].Offsets-p.done, 0))
		}
	}
	return lags
}

func (s *scrape) locate(name ident.TopicPartition) (ident.UUID, int32) {
	p := s.image.Partition(name.Topic, name.Partition)
	if p == nil {
		return ident.UUID{}, metadata.NoLeader
	}
	return s.image.Topic(name.Topic).ID, p.Leader
}

// leader returns the connection to a broker, which may be this one. A broker gets one request at a
// time, so no scrape waits for a broker that still owes an answer to an earlier scrape.
func (c *Collector) leader(id int32) kmsg.Requestor {
	return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if _, owes := c.askedLeaders.LoadOrStore(id, true); owes {
			return nil, errStillAsked
		}
		return request.Await(ctx, func(done func(kmsg.Response, error)) {
			answered := func(resp kmsg.Response, err error) {
				c.askedLeaders.Delete(id)
				done(resp, err)
			}
			if questions, ok := req.(*kmsg.ListOffsetsRequest); ok && id == c.NodeID {
				go func() { answered(c.Broker.AnswerLag(questions), nil) }()
				return
			}
			c.Broker.Send(id, req, answered)
		})
	})
}
