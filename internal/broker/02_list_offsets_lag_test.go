package broker

import (
	"context"
	"sync/atomic"
	"testing"

	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/lag"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// lagRequest returns the request with which a Meter asks what lies after the offset 0.
func lagRequest(t *testing.T, partition ident.TopicPartition) (sent kmsg.Request) {
	leader := request.Func(func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
		sent = req
		return nil, request.ErrIncomplete
	})
	_, _ = new(lag.Meter).Measure(t.Context(), lag.Cluster{
		Locate: func(ident.TopicPartition) (ident.UUID, int32) { return ident.UUID{}, testNode },
		At:     func(int32) kmsg.Requestor { return leader },
	}, []lag.Position{{TopicPartition: partition}})
	sent.SetVersion(9)
	return sent
}

// The remote store never answers, so each question stays open for as long as the broker allows.
func TestAConnectionHasOneQuestionAboutTheLagOpenAtATime(t *testing.T) {
	const requests = 2
	tb := startTiered(t, lateTier{arrived: t.Context()}, nil)
	var open atomic.Int32
	api := tb.b.table.Find(int16(kmsg.ListOffsets))
	serve := api.Serve
	api.Serve = func(ctx context.Context, r *server.Request) {
		if n := open.Add(1); n > 1 {
			t.Errorf("%d questions are open at once, want 1", n)
		}
		r.Amend = func(kmsg.Response) { open.Add(-1) }
		serve(ctx, r)
	}
	c := tb.dial()
	req := lagRequest(t, ident.TopicPartition{Topic: "t"})
	for range requests {
		c.Send(req)
	}
	for corr := c.Corr - requests + 1; corr <= c.Corr; corr++ {
		p := c.Receive(req, corr).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
		if got := lag.Get[lag.Lag](&p.UnknownTags, 1); len(got) != 1 || got[0].Offsets != 100 {
			t.Errorf("got the lags %+v and the error %d, want a lag of 100 offsets", got, p.ErrorCode)
		}
	}
}
