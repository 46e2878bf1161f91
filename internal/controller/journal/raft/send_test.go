package raft

import (
	"errors"
	"log/slog"
	"slices"
	"testing"

	"gregor/internal/controller/journal"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// steppedVoters are three voters whose messages wait until the test delivers them.
type steppedVoters struct {
	t       *testing.T
	engines map[int32]*Stepped
	keepers map[int32]*keeper
	waiting []*MessageRequest
}

func newSteppedVoters(t *testing.T) *steppedVoters {
	v := &steppedVoters{t: t, engines: map[int32]*Stepped{}, keepers: map[int32]*keeper{}}
	voters := []journal.Voter{{ID: 1}, {ID: 2}, {ID: 3}}
	for _, voter := range voters {
		e, err := OpenStepped(Options{
			Dir: t.TempDir(), NodeID: voter.ID, ClusterID: "c", Voters: voters, Logger: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { e.Close() })
		v.engines[voter.ID], v.keepers[voter.ID] = e, new(keeper)
		if err := e.Start(v.keepers[voter.ID]); err != nil {
			t.Fatal(err)
		}
	}
	return v
}

// step lets a voter act on all that it has received.
func (v *steppedVoters) step(id int32) {
	for v.engines[id].Step() {
	}
	v.waiting = append(v.waiting, v.engines[id].Outgoing()...)
}

// deliver hands one voter's queued messages to another voter, which processes them at its next
// v.step.
func (v *steppedVoters) deliver(from, to int32) {
	v.t.Helper()
	v.waiting = slices.DeleteFunc(v.waiting, func(r *MessageRequest) bool {
		if r.From != from || r.To != to {
			return false
		}
		if err := v.engines[to].Receive(r); err != nil {
			v.t.Errorf("node %d refuses a message of node %d: %v", to, from, err)
		}
		return true
	})
}

// campaignUntil runs an election in which only the candidate and one other voter exchange messages.
// It stops as soon as a message of the given kind is queued for the node given as the last
// argument.
func (v *steppedVoters) campaignUntil(candidate, other int32, kind pb.MessageType, to int32) {
	v.t.Helper()
	isWanted := func(r *MessageRequest) bool {
		var m pb.Message
		return r.To == to && proto.Unmarshal(r.Messages[0], &m) == nil && m.GetType() == kind
	}
	for range 10 * electionTicks {
		v.engines[candidate].Tick()
		v.deliver(other, candidate)
		v.step(candidate)
		v.deliver(candidate, other)
		v.step(other)
		if slices.ContainsFunc(v.waiting, isWanted) {
			return
		}
	}
	v.t.Fatalf("the campaign of node %d has caused no %v for node %d", candidate, kind, to)
}

// A voter wins an election with one message and is deposed by the next, before it has written
// anything. So the first entry of its epoch never reaches its log. It must not send a different
// entry in that entry's place, and must continue as a follower.
func TestElectedAndDeposedInOneTurn(t *testing.T) {
	v := newSteppedVoters(t)
	v.campaignUntil(1, 2, pb.MsgVoteResp, 1)
	v.campaignUntil(3, 2, pb.MsgApp, 1)

	// Pass the messages without log offsets, like those of Apache Kafka's voters. A message with
	// offsets makes the receiver persist its pending state first, so it would not win and lose the
	// leadership in a single step.
	v.engines[1].enqueue(func(e *eventLoop) error {
		won := e.node.BasicStatus().GetTerm()
		return errors.Join(e.handleUnnumbered(e.message(pb.MsgVoteResp, 2, int32(won))),
			e.handleUnnumbered(e.message(pb.MsgHeartbeat, 3, v.engines[3].Status().Epoch)))
	})
	v.step(1)

	v.deliver(1, 2)
	v.deliver(1, 3)
	if err := v.keepers[1].failed; err != nil {
		t.Fatalf("node 1 has failed: %v", err)
	}
	if got := v.engines[1].Status().Leader; got != 3 {
		t.Errorf("node 1 follows node %d, want 3", got)
	}
}
