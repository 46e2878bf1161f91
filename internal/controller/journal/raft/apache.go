package raft

import (
	"fmt"
	"slices"

	"gregor/internal/base/health"
	"gregor/internal/controller/journal"

	"github.com/twmb/franz-go/pkg/kmsg"
	etcd "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// During a migration some voters run Apache Kafka, which follows the rules of Raft but uses
// different messages (KIP-595, KIP-996). The files apache*.go translate the messages as follows.
// The Raft library still grants the votes and advances the commit index.
//
//	Raft                  Apache Kafka
//	PreVote, Vote         Vote
//	the first Heartbeat   BeginQuorumEpoch
//	App, Snap             the response to a Fetch
//	AppResp               the offset of the next Fetch
//	TimeoutNow            EndQuorumEpoch

// apacheVoter is another voter that runs Apache Kafka.
type apacheVoter struct {
	id int32
	// busy is true while a Fetch or BeginQuorumEpoch request to the voter is in flight.
	busy bool
	// paused delays the next Fetch or BeginQuorumEpoch request until the next tick.
	paused bool
	// logged is the last error that was logged for the voter. It suppresses repetitions.
	logged error

	// While this voter is the leader, these fields hold the leader epoch and the offset for this
	// node's next Fetch. The offset is valid only in that epoch.
	fromEpoch int32
	from      int64

	// While this node is the leader, these fields hold the epoch of the voter's latest Fetch, and
	// the number of ticks since that Fetch.
	fetchedIn int32
	silent    int
	waiting   *waitingFetch
}

// follows reports whether the voter has fetched in the given epoch within the last election
// timeout.
func (p *apacheVoter) follows(epoch int32) bool {
	return p.fetchedIn == epoch && p.silent < electionTicks
}

func (e *eventLoop) apacheVoter(id int32) *apacheVoter {
	for _, p := range e.apache {
		if p.id == id {
			return p
		}
	}
	return nil
}

// RunsApache reports whether the given node is a voter that runs Apache Kafka. The caller must pass
// the fetches of such a voter to AnswerApache.
func (e *Engine) RunsApache(id int32) bool {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	return e.shared.runsApache[id] && e.shared.voters.Find(id) != nil
}

// setRunsApache records whether a newly connected voter runs Apache Kafka or gregor.
func (e *Engine) setRunsApache(id int32, apache bool) {
	e.enqueue(func(loop *eventLoop) error {
		p := loop.apacheVoter(id)
		if apache == (p != nil) {
			return nil
		}
		list := slices.DeleteFunc(slices.Clone(loop.apache), func(other *apacheVoter) bool { return other == p })
		if apache {
			e.o.Logger.Info("a voter runs Apache Kafka", "voter", id)
			list = append(list, &apacheVoter{id: id, fromEpoch: -1})
		} else {
			e.o.Logger.Info("a voter runs gregor now", "voter", id)
			if err := loop.answerFetch(p, true); err != nil {
				return err
			}
		}
		loop.apache = list
		e.shared.mu.Lock()
		e.shared.runsApache[id] = apache
		e.shared.mu.Unlock()
		return nil
	})
}

func (e *eventLoop) tickApache() {
	for _, p := range e.apache {
		p.paused = false
		p.silent++
	}
}

// serveApache answers the pending fetches of the voters that run Apache Kafka, and sends them this
// node's next requests. It must run only after the event loop has synced the log and the vote to
// disk.
func (e *eventLoop) serveApache() error {
	for _, p := range e.apache {
		if err := e.answerFetch(p, false); err != nil {
			return err
		}
		switch s := e.node.BasicStatus(); {
		case p.busy || p.paused || e.asking():
		case s.RaftState == etcd.StateLeader:
			if s.LeadTransferee == 0 && e.voters.Find(p.id) != nil && !p.follows(e.quorum.LeaderEpoch) {
				e.announce(p)
			}
		case e.guard.refused[p.id] != nil:
			// This node has rejected voter p as a leader. Do not fetch from p, because in KRaft a
			// fetch acknowledges the leader's batches.
		case s.Lead == raftID(p.id) || s.Lead == 0: // If no leader is known, fetch from every voter to find it.
			e.fetchFromApache(p)
		}
	}
	return nil
}

// translate converts a message of the Raft library into a KRaft request, and sends it to a voter
// that runs Apache Kafka. It handles only votes and leadership transfers. Other messages are
// dropped, because serveApache handles replication with such a voter directly from the log.
func (e *eventLoop) translate(p *apacheVoter, m *pb.Message, at Offsets) {
	switch m.GetType() {
	case pb.MsgPreVote, pb.MsgVote:
		e.askForVote(p, m, at)
	case pb.MsgTimeoutNow:
		e.endEpoch(p, int32(m.GetTerm()))
	}
}

// call is a request to a voter that runs Apache Kafka. done is called once, on any goroutine.
type call struct {
	to   int32
	req  kmsg.Request
	done func(kmsg.Response, error)
}

// call sends a request to a voter that runs Apache Kafka, and runs handle on the event loop when
// the request completes.
func (e *eventLoop) call(p *apacheVoter, req kmsg.Request, handle func(apacheResponse) error) {
	c := call{p.id, req, func(resp kmsg.Response, err error) {
		e.enqueue(func(*eventLoop) error {
			a := parseApacheResponse(resp, err)
			if a.isUnexpected() {
				e.failures.Note(health.QuorumDegraded, fmt.Sprintf("voter %d refuses requests", p.id), a.err.Error())
			}
			if a.isUnexpected() && p.logged != a.err {
				p.logged = a.err
				e.o.Logger.Error("a voter that runs Apache Kafka refuses a request of this node; see its log",
					"voter", p.id, "request", kmsg.NameForKey(req.Key()), "error", a.err)
			}
			return handle(a)
		})
	}}
	if e.isStepped() {
		e.calls = append(e.calls, c)
	} else {
		e.links.call(c)
	}
}

// message builds a Raft message that is addressed to this node, and carries the given sender and
// epoch.
func (e *eventLoop) message(kind pb.MessageType, from, epoch int32) *pb.Message {
	return &pb.Message{Type: &kind, From: new(raftID(from)), To: new(raftID(e.o.NodeID)), Term: new(uint64(epoch))}
}

// learnEpoch makes this node a follower if another voter is in a later epoch.
func (e *eventLoop) learnEpoch(epoch int32) {
	if int64(epoch) > int64(e.node.BasicStatus().GetTerm()) && !e.asking() {
		// The Raft library has no call that raises the term. A MsgForgetLeader with a higher term
		// has exactly that effect.
		_ = e.node.Step(e.message(pb.MsgForgetLeader, e.o.NodeID, epoch))
	}
}

// directoryOf returns the directory id that the log has for a voter; zero if it has none.
func (e *eventLoop) directoryOf(id int32) (dir journal.DirectoryID) {
	if v := e.voters.Find(id); v != nil {
		return v.DirectoryID
	}
	return dir
}
