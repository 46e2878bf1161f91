package replica

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Who was asking where the leader's log ends when the connection broke asks again on the next one.
func TestBrokenConnectionAsksAgain(t *testing.T) {
	for _, state := range []fetchState{fetchAskEnd, fetchAskStart} {
		d := &followedPartition{f: &follower{p: &Partition{topic: "t"}, epoch: 3}, at: -1, state: state}
		m := newFetcher(&Manager{}, 2)
		m.parts[d.key] = d
		m.asking = append(m.asking, d)
		for range 3 {
			if m.ask() == nil {
				t.Fatalf("state %d: nothing is asked", state)
			}
			m.connectionLost()
			if len(m.asking) != 1 {
				t.Fatalf("state %d: %d partitions ask", state, len(m.asking))
			}
		}
	}
}

// Answers come in order, so a long poll for an idle partition would delay the next question of another one.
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
