package raft

import (
	"context"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	pb "go.etcd.io/raft/v3/raftpb"
)

// AnswerApache handles a Vote, BeginQuorumEpoch, EndQuorumEpoch or Fetch request from a voter that
// runs Apache Kafka. It blocks while the state is synced, and a Fetch also waits for new records.
// The engine may still use req after ctx has ended, so the caller must not reuse it.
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
	if _, vote := req.(*kmsg.VoteRequest); refused == nil && vote && e.voters.Find(e.o.NodeID) == nil &&
		!e.removalPending() && q.toDirectory == (journal.DirectoryID{}) {
		// This node is not a voter, and the Vote request has no directory id for its recipient. So
		// the request is meant for a former voter that had this node id, and whose disk is gone.
		refused = kerr.InconsistentVoterSet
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
		// Sync the epoch and the vote before responding. A voter that forgot a granted vote in a
		// crash could vote for a second candidate of the same epoch.
		err = e.drain()
	}
	if err == nil {
		a := e.answerIn(q.epoch)
		a.granted = granted
		reply(a.responseTo(req))
	}
	return err
}

// answerIn returns the common fields of a response to an Apache Kafka voter, whose request has the
// given epoch. The response names a leader only if this node leads. What this node knows about
// another leader may be stale, and an Apache Kafka voter halts if it is wrongly told that it is the
// leader.
func (e *eventLoop) answerIn(epoch int32) apacheResponse {
	a := apacheResponse{
		epoch:  max(e.quorum.LeaderEpoch, e.log.LastEpoch()),
		leader: -1,
		read:   journal.LogRead{HighWatermark: -1, StartOffset: -1},
	}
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

// vote decides whether to grant a vote or pre-vote to a candidate that runs Apache Kafka. The
// caller must sync the vote before it responds.
func (e *eventLoop) vote(v kmsg.VoteRequestTopicPartition) (granted bool, err error) {
	complete := v.LastOffsetEpoch > e.log.LastEpoch() || v.LastOffsetEpoch == e.log.LastEpoch() && v.LastOffset >= e.log.EndOffset()
	m := e.message(pb.MsgVote, v.CandidateID, v.CandidateEpoch)
	m.LogTerm = new(uint64(v.LastOffsetEpoch))
	e.noteReport(m, nil)
	complete = complete && e.mayVoteFor(m, Offsets{End: v.LastOffset})
	s := e.node.BasicStatus()
	if v.PreVote || !complete {
		// Neither case needs Raft: a candidate with an incomplete log is always refused, and a
		// pre-vote is not binding. Pre-votes only keep a candidate from deposing a healthy leader.
		granted = complete && (s.Lead == 0 || s.Lead == raftID(v.CandidateID) || s.LeadTransferee != 0)
		if granted {
			e.quick.turn = 0 // Delay this node's own campaign, so that it does not compete with the candidate.
		}
		return granted, nil
	}
	err = e.handleAt(m, Offsets{End: v.LastOffset})
	s = e.node.BasicStatus()
	return s.GetTerm() == m.GetTerm() && s.GetVote() == m.GetFrom(), err
}

// epochBegins handles BeginQuorumEpoch by passing Raft a heartbeat from the new leader.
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

// epochEnds handles EndQuorumEpoch from a resigning leader. This node campaigns immediately if it
// is the leader's preferred successor.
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
	// Campaign after half an election timeout, unless the preferred successor has won by that time.
	e.quick = quickElection{left: 2 * electionTicks, candidates: electionTicks / 2}
	return nil
}

// waitingFetch is a fetch that has no answer yet.
type waitingFetch struct {
	req       *kmsg.FetchRequest
	committed int64 // committed is the high watermark that the fetching voter already knows.
	reply     func(kmsg.Response)
}

// fetchTicks limits how long a voter's fetch waits for records. It is short because only the
// voter's next fetch shows Raft that the voter is alive.
const fetchTicks = 3

// serveFetch passes the offset of a voter's fetch to Raft as an acknowledgement, and parks the
// fetch until serveApache answers it.
func (e *eventLoop) serveFetch(q apacheRequest, req *kmsg.FetchRequest, reply func(kmsg.Response)) error {
	p, from := e.apacheVoter(q.from), req.Topics[0].Partitions[0]
	if p == nil {
		reply(refusal(req, kerr.BrokerNotAvailable))
		return nil
	}
	// A voter sends one fetch at a time, so an earlier fetch that is still waiting is from a lost
	// connection. Answer it now to release it.
	if err := e.answerFetch(p, true); err != nil {
		return err
	}
	p.waiting, p.silent = &waitingFetch{req, min(from.HighWatermark, e.shared.status.Committed), reply}, 0
	p.fetchedIn = q.epoch
	if !e.isLeader || q.epoch != e.quorum.LeaderEpoch {
		return nil
	}
	if dir := e.directoryOf(p.id); dir != (journal.DirectoryID{}) && dir != q.fromDirectory {
		// The sender has a voter's node id but a different directory id, so its fetch must not
		// count toward a commit.
		e.ObserverFetched(p.id, q.fromDirectory, from.FetchOffset, e.o.Now().UnixMilli())
		return nil
	}
	e.shared.mu.Lock()
	e.shared.directoryIDs[p.id] = q.fromDirectory
	e.shared.mu.Unlock()
	m := e.message(pb.MsgHeartbeatResp, p.id, q.epoch)
	// A voter's fetch offset acknowledges all records below it, but only if the voter's log matches
	// the leader's. The logs match if this leader has a batch that ends at the fetch offset and has
	// the voter's last epoch. Counting a diverged voter would commit batches that no majority has.
	if index, ok := e.matching(from.FetchOffset, from.LastFetchedEpoch); ok {
		m.Type, m.Index = new(pb.MsgAppResp), &index
	}
	return e.handle(m)
}

// answerFetch answers a voter's waiting Fetch request once there is something new to send, or after
// fetchTicks. If now is true, it answers at once. Unlike an observer, a voter also receives
// uncommitted records.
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
