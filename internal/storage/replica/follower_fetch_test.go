package replica

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"gregor/internal/metadata"
	"gregor/internal/storage/replica/fetcher"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Responses on a connection arrive in order. A follower must therefore not send a request other
// than Fetch while a long poll for an idle partition is in flight, because the long poll would
// delay the response.
func TestNoQuestionWaitsBehindALongPoll(t *testing.T) {
	w := tieredWorld(t)
	w.topic("idle", 1, 2)
	w.fillTo(1, 1)
	w.publish(elect("t", 1))
	w.fillTo(1, 9)
	w.offloadTo(1, 4)
	w.addBroker(2, "/d")
	w.deliver(1, 2)
	leader := w.brokers[1].manager
	follower := w.brokers[2].manager

	var inFlight []kmsg.Request
	questions := 0
	for range 30 {
		for req := follower.NextFetch(1); req != nil; req = follower.NextFetch(1) {
			if req.Key() != kmsg.Fetch.Int16() {
				questions++
				if slices.ContainsFunc(inFlight, isLongPoll) {
					t.Errorf("question %d is sent behind a long poll", questions)
				}
			}
			inFlight = append(inFlight, req)
		}
		w.must(follower.TakeFetched(1, leader.Serve(serialized(t, inFlight[0]))))
		inFlight = inFlight[1:]
	}
	if questions != 4 {
		t.Errorf("the follower has asked %d questions, want 4", questions)
	}
	w.wantOffsets(2, 0, 4, 9)
	if req := follower.NextFetch(1); !isLongPoll(req) {
		t.Errorf("after the last answer the follower sends %+v, want a long poll", req)
	}
}

func isLongPoll(req kmsg.Request) bool {
	fetch, isFetch := req.(*kmsg.FetchRequest)
	return isFetch && fetch.MaxWaitMillis > 0
}

// idleLeader is a connection to a leader that opens a fetch session, and answers no later fetch.
type idleLeader struct {
	fetcher.Conn
	brokerEpoch atomic.Int64 // brokerEpoch is the follower's epoch in the last fetch.
	fetches     atomic.Int32
	closed      atomic.Bool
}

func (c *idleLeader) SendFetch(req *kmsg.FetchRequest, done func(*kmsg.FetchResponse, func(), error)) {
	c.fetches.Add(1)
	c.brokerEpoch.Store(req.ReplicaState.Epoch)
	if req.SessionID == 0 {
		done(&kmsg.FetchResponse{SessionID: 1}, nil, nil)
	}
}

func (c *idleLeader) Close() { c.closed.Store(true) }

func TestIdleFetcherLearnsOfANewBrokerEpochAndOfADeletedTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 2)
		var conn idleLeader
		var epoch atomic.Int64
		b := w.brokers[2]
		o := b.manager.o
		o.Inline, o.Alter, o.BrokerEpoch = false, nil, epoch.Load
		o.Connect = func(context.Context, int32) (fetcher.Conn, error) { return &conn, nil }
		b.manager.Close()
		b.manager = NewManager(o)
		w.topic("t", 1, 2)
		synctest.Wait()

		epoch.Store(1000)
		b.manager.Tick()
		synctest.Wait()
		if got := conn.brokerEpoch.Load(); got != 1000 {
			t.Errorf("the leader has seen broker epoch %d, want 1000", got)
		}
		w.publish(&metadata.RemoveTopicRecord{TopicID: id("t")})
		synctest.Wait()
		if !conn.closed.Load() {
			t.Error("the fetcher keeps its connection after its only topic was deleted")
		}
	})
}
