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

// During a migration some voters run Apache Kafka. They follow the same rules of Raft, with other messages (KIP-595, KIP-996). The
// files apache_*.go translate them. The library still decides who gets a vote, and what is committed.
//
//	Raft                  Apache Kafka
//	PreVote, Vote         Vote
//	the first Heartbeat   BeginQuorumEpoch
//	App, Snap             the answer to a Fetch
//	AppResp               the offset of the next Fetch
//	TimeoutNow            EndQuorumEpoch

// apacheVoter is another voter that runs Apache Kafka.
type apacheVoter struct {
	id     int32
	busy   bool // a Fetch or BeginQuorumEpoch to it has no answer yet
	paused bool // the next one waits for a tick
	logged error

	// While it leads.
	fromEpoch int32 // in which from counts
	from      int64 // of the next fetch

	// While this node leads.
	fetchedIn int32 // epoch of its last fetch
	silent    int   // ticks since then
	waiting   *waitingFetch
}

// follows reports whether the voter fetches in this epoch.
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

// RunsApache reports whether another voter runs Apache Kafka. Then its fetches are for AnswerApache.
func (e *Engine) RunsApache(id int32) bool {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	return e.shared.runsApache[id] && e.shared.voters.Find(id) != nil
}

// setRunsApache records which program a newly connected voter runs.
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

// serveApache answers the fetches that have waited, and sends the next requests. It runs when everything is synced.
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
		case e.guard.refused[p.id] != nil: // the offset of a fetch would acknowledge its batches
		case s.Lead == raftID(p.id) || s.Lead == 0: // without a leader, the answers show who leads
			e.fetchFromApache(p)
		}
	}
	return nil
}

// translate sends what a message of Raft means to Apache Kafka. Most need nothing: attendApache looks at the log itself.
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

// call sends a request, and handles the answer on the engine's goroutine.
func (e *eventLoop) call(p *apacheVoter, req kmsg.Request, handle func(apacheResponse) error) {
	c := call{p.id, req, func(resp kmsg.Response, err error) {
		e.enqueue(func(*eventLoop) error {
			a := parseApacheResponse(resp, err)
			if a.isUnexpected() {
				e.failures.Note(health.QuorumDegraded, fmt.Sprintf("voter %d refuses requests", p.id), a.err.Error())
			}
			if a.isUnexpected() && p.logged != a.err {
				p.logged = a.err
				e.o.Logger.Error("a voter that runs Apache Kafka refuses a request of this node; see its log", "voter", p.id, "request", kmsg.NameForKey(req.Key()), "error", a.err)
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

// message is what a voter would have sent if it ran gregor.
func (e *eventLoop) message(kind pb.MessageType, from, epoch int32) *pb.Message {
	return &pb.Message{Type: &kind, From: new(raftID(from)), To: new(raftID(e.o.NodeID)), Term: new(uint64(epoch))}
}

// learnEpoch makes this node a follower if another voter is in a later epoch.
func (e *eventLoop) learnEpoch(epoch int32) {
	if int64(epoch) > int64(e.node.BasicStatus().GetTerm()) && !e.asking() {
		// The library has no function for it. This message does nothing else.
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
