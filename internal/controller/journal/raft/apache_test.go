package raft

import (
	"testing"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	pb "go.etcd.io/raft/v3/raftpb"
)

// amongApache returns voter 1 of a quorum whose other two voters run Apache Kafka. Its log has a
// committed batch of epoch 1, followed by a batch of epoch 2.
func amongApache(t testing.TB) *Stepped {
	e := stepped(t)
	t.Cleanup(func() { e.Close() })
	app := &pb.Message{
		Type: new(pb.MsgApp), Term: new(uint64(2)), Commit: new(uint64(1)), Entries: []*pb.Entry{entryOf(1, 0, 1), entryOf(2, 1, 2)},
	}
	if err := e.Receive(encoded(t, 0, 1, app)); err != nil {
		t.Fatal(err)
	}
	e.setRunsApache(0, true)
	e.setRunsApache(2, true)
	e.Step()
	return e
}

func askStepped(e *Stepped, req kmsg.Request) (a apacheResponse) {
	e.enqueue(func(loop *eventLoop) error {
		return loop.answerApache(req, func(r kmsg.Response) { a = parseApacheResponse(r, nil) })
	})
	e.Step()
	return a
}

func voteFor(id, epoch int32, end int64, pre bool) *kmsg.VoteRequest {
	p := kmsg.VoteRequestTopicPartition{CandidateID: id, CandidateEpoch: epoch, LastOffset: end, LastOffsetEpoch: int32(end), PreVote: pre}
	return &kmsg.VoteRequest{
		Version: 2, VoterID: 1, Topics: []kmsg.VoteRequestTopic{
			{Topic: ident.MetadataTopic, Partitions: []kmsg.VoteRequestTopicPartition{p}},
		},
	}
}

func TestVoterGrantsApacheOneDurableVotePerEpoch(t *testing.T) {
	e := amongApache(t)
	stranger := voteFor(2, 9, 2, false)
	stranger.ClusterID = new("other")
	for _, c := range []struct {
		name    string
		req     kmsg.Request
		granted bool
		err     error
	}{
		{"another cluster", stranger, false, kerr.InconsistentClusterID},
		{"a pre-vote while there is a leader", voteFor(2, 2, 2, true), false, nil},
		{"a shorter log", voteFor(2, 3, 1, false), false, nil},
		{"a pre-vote without a leader", voteFor(2, 3, 2, true), true, nil},
		{"the first vote", voteFor(0, 3, 2, false), true, nil},
		{"a second candidate", voteFor(2, 3, 2, false), false, nil},
		{"the first one again", voteFor(0, 3, 2, false), true, nil},
		{"an old epoch", voteFor(0, 2, 2, true), false, kerr.FencedLeaderEpoch},
	} {
		if a := askStepped(e, c.req); a.granted != c.granted || a.err != c.err {
			t.Errorf("%s: %+v", c.name, a)
		}
	}
	if s, _, err := metalog.ReadQuorumState(e.o.FS, e.dir); err != nil || s.LeaderEpoch != 3 || s.VotedID != 0 {
		t.Errorf("on disk: %+v, %v", s, err)
	}
}

func TestOnlyAMatchingApacheFetchCommits(t *testing.T) {
	e := amongApache(t)
	e.enqueue(func(loop *eventLoop) error { return loop.handle(loop.message(pb.MsgTimeoutNow, 0, 2)) })
	e.Step()
	for _, c := range e.calls {
		if kmsg.Key(c.req.Key()) == kmsg.Vote {
			c.done(apacheResponse{epoch: 3, granted: true}.responseTo(c.req), nil)
		}
	}
	e.Step()
	if s, _, err := metalog.ReadQuorumState(e.o.FS, e.dir); err != nil || s.LeaderID != 1 {
		t.Fatalf("on disk: %+v, %v", s, err)
	}
	fetch := func(offset int64, epoch int32) journal.LogRead {
		return askStepped(e,
			fetchRequest(&Options{ClusterID: "c", NodeID: 2}, 3, journal.FetchPosition{Offset: offset, LastEpoch: epoch}, 0)).read
	}
	for _, end := range []int64{3, 9} {
		if r := fetch(end, 2); r.Diverging == nil || r.Diverging.Offset != 2 || e.Status().Committed != 1 {
			t.Errorf("other records up to %d: %+v, %+v", end, r, e.Status())
		}
	}
	if r := fetch(2, 2); len(r.Records) == 0 || r.HighWatermark != -1 {
		t.Errorf("before the first commit of the epoch: %+v", r)
	}
	if r := fetch(3, 3); r.HighWatermark != 3 {
		t.Errorf("after it: %+v", r)
	}
}
