package raft

import (
	"context"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	pb "go.etcd.io/raft/v3/raftpb"
)

// AnswerApache answers Vote, BeginQuorumEpoch, EndQuorumEpoch or Fetch of a voter that runs Apache Kafka. It waits for the disk,
// and with a Fetch for new records. It keeps req until it has the answer, even if ctx ends.
func (e *Engine) AnswerApache(ctx context.Context, req kmsg.Request) kmsg.Response {
	answered := make(chan kmsg.Response, 1)
	if e.enqueue(func(loop *eventLoop) error { return loop.answerApache(req, func(r kmsg.Response) { answered <- r }) }) {
		select {
		case resp := <-answered:
			return resp
		case <-e.done:
		case <-ctx.Done():
		}
	}
	return refusal(req, kerr.BrokerNotAvailable)
}

func (e *eventLoop) answerApache(req kmsg.Request, reply func(kmsg.Response)) error {
	q, refused := parseApacheRequest(&e.o, req)
	if _, vote := req.(*kmsg.VoteRequest); refused == nil && (e.asking() || vote && e.join != nil) {
		refused = kerr.BrokerNotAvailable
	}
	if err := e.drain(); err != nil {
		return err
	}
	if _, vote := req.(*kmsg.VoteRequest); refused == nil && vote && e.voters.Find(e.o.NodeID) == nil && !e.removalPending() && q.toDirectory == (journal.DirectoryID{}) {
		refused = kerr.InconsistentVoterSet // the candidate means a voter whose disk is gone, see check
	}
	if refused != nil {
		reply(refusal(req, refused))
		return nil
	}
	if r, ok := req.(*kmsg.FetchRequest); ok {
		return e.serveFetch(q, r, reply)
	}
	var granted bool
	var err error
	e.learnEpoch(q.epoch)
	if uint64(q.epoch) >= e.node.BasicStatus().GetTerm() {
		switch r := req.(type) {
		case *kmsg.VoteRequest:
			granted, err = e.vote(r.Topics[0].Partitions[0])
		case *kmsg.BeginQuorumEpochRequest:
			err = e.epochBegins(q, r)
		case *kmsg.EndQuorumEpochRequest:
			err = e.epochEnds(q, r.Topics[0].Partitions[0])
		}
	}
	if err == nil {
		err = e.drain() // epoch and vote are synced before the answer
	}
	if err == nil {
		a := e.answerIn(q.epoch)
		a.granted = granted
		reply(a.responseTo(req))
	}
	return err
}

// answerIn returns the answer to a voter in an epoch. It names no other node as the leader: Apache Kafka stops if it is told that it
// leads itself, which this node may still believe after that voter's restart.
func (e *eventLoop) answerIn(epoch int32) apacheResponse {
	a := apacheResponse{epoch: max(e.quorum.LeaderEpoch, e.log.LastEpoch()), leader: -1, read: journal.LogRead{HighWatermark: -1, StartOffset: -1}}
	if e.isLeader {
		a.leader = e.o.NodeID
	}
	if epoch < a.epoch {
		a.err = kerr.FencedLeaderEpoch
	} else if epoch > a.epoch {
		a.err = kerr.UnknownLeaderEpoch
	}
	return a
}

// vote decides about a candidate in the current epoch.
func (e *eventLoop) vote(v kmsg.VoteRequestTopicPartition) (granted bool, err error) {
	complete := v.LastOffsetEpoch > e.log.LastEpoch() || v.LastOffsetEpoch == e.log.LastEpoch() && v.LastOffset >= e.log.EndOffset()
	m := e.message(pb.MsgVote, v.CandidateID, v.CandidateEpoch)
	m.LogTerm = new(uint64(v.LastOffsetEpoch))
	e.noteReport(m, nil)
	complete = complete && e.mayVoteFor(m, Offsets{End: v.LastOffset})
	s := e.node.BasicStatus()
	if v.PreVote || !complete {
		// A pre-vote promises nothing. It only keeps a voter from disturbing a leader that works.
		granted = complete && (s.Lead == 0 || s.Lead == raftID(v.CandidateID) || s.LeadTransferee != 0)
		if granted {
			e.quick.turn = 0 // see yield
		}
		return granted, nil
	}
	err = e.handleAt(m, Offsets{End: v.LastOffset})
	s = e.node.BasicStatus()
	return s.GetTerm() == m.GetTerm() && s.GetVote() == m.GetFrom(), err
}

// epochBegins follows a new leader.
func (e *eventLoop) epochBegins(q apacheRequest, r *kmsg.BeginQuorumEpochRequest) error {
	leader := journal.Voter{ID: q.from}
	for _, at := range r.LeaderEndpoints {
		leader.Endpoints = append(leader.Endpoints, journal.Endpoint{Name: at.Name, Host: at.Host, Port: at.Port})
	}
	e.addUnlisted(leader)
	if p := e.apacheVoter(q.from); p != nil {
		p.paused = false
	}
	return e.handleUnnumbered(e.message(pb.MsgHeartbeat, q.from, q.epoch))
}

// epochEnds starts an election because the leader resigns; at once if this node is its first choice.
func (e *eventLoop) epochEnds(q apacheRequest, end kmsg.EndQuorumEpochRequestTopicPartition) error {
	if lead := e.node.BasicStatus().Lead; lead != 0 && lead != raftID(q.from) {
		return nil
	}
	if err := e.node.ForgetLeader(); err != nil {
		return err
	}
	first := int32(-1)
	if len(end.PreferredCandidates) > 0 {
		first = end.PreferredCandidates[0].CandidateID
	} else if len(end.PreferredSuccessors) > 0 {
		first = end.PreferredSuccessors[0]
	}
	if first == e.o.NodeID {
		return e.handleUnnumbered(e.message(pb.MsgTimeoutNow, q.from, q.epoch))
	}
	e.quick = quickElection{left: 2 * electionTicks, candidates: electionTicks / 2} // if that voter does not win soon
	return nil
}

// waitingFetch is a fetch that has no answer yet.
type waitingFetch struct {
	req       *kmsg.FetchRequest
	committed int64 // as far as the voter knows
	reply     func(kmsg.Response)
}

// fetchTicks is the longest wait of a voter's fetch. The next fetch shows Raft that the voter runs.
const fetchTicks = 3

// serveFetch takes the position of a fetch as an acknowledgement. attendApache answers it.
func (e *eventLoop) serveFetch(q apacheRequest, req *kmsg.FetchRequest, reply func(kmsg.Response)) error {
	p, from := e.apacheVoter(q.from), req.Topics[0].Partitions[0]
	if p == nil {
		reply(refusal(req, kerr.BrokerNotAvailable))
		return nil
	}
	if err := e.answerFetch(p, true); err != nil { // the previous one, of a connection that has ended
		return err
	}
	p.waiting, p.silent = &waitingFetch{req, min(from.HighWatermark, e.shared.status.Committed), reply}, 0
	p.fetchedIn = q.epoch
	if !e.isLeader || q.epoch != e.quorum.LeaderEpoch {
		return nil
	}
	if dir := e.directoryOf(p.id); dir != (journal.DirectoryID{}) && dir != q.fromDirectory {
		e.ObserverFetched(p.id, q.fromDirectory, from.FetchOffset, e.o.Now().UnixMilli()) // it has a new disk, and does not vote
		return nil
	}
	e.shared.mu.Lock()
	e.shared.directoryIDs[p.id] = q.fromDirectory
	e.shared.mu.Unlock()
	m := e.message(pb.MsgHeartbeatResp, p.id, q.epoch)
	if index, ok := e.matching(from.FetchOffset, from.LastFetchedEpoch); ok {
		m.Type, m.Index = new(pb.MsgAppResp), &index
	}
	return e.handle(m)
}

// answerFetch answers the waiting fetch of a voter if there is news, if it has waited long enough, or now. Unlike an observer, a
// voter also gets records that are not committed.
func (e *eventLoop) answerFetch(p *apacheVoter, now bool) (err error) {
	w := p.waiting
	if w == nil {
		return nil
	}
	from := w.req.Topics[0].Partitions[0]
	a := e.answerIn(from.CurrentLeaderEpoch)
	if a.err == nil && !e.isLeader {
		a.err = kerr.NotLeaderForPartition
	}
	if a.err == nil {
		at := journal.FetchPosition{Offset: from.FetchOffset, LastEpoch: from.LastFetchedEpoch}
		if a.read, err = e.log.Fetch(e.shared.status, at, e.log.EndOffset(), metalog.WriteBytes); err != nil {
			return err
		}
		news := len(a.read.Records) > 0 || a.read.Diverging != nil || a.read.Snapshot != nil || a.read.HighWatermark > w.committed
		if !news && !now && p.silent < fetchTicks {
			return nil
		}
	}
	p.waiting = nil
	w.reply(a.responseTo(w.req))
	return nil
}
