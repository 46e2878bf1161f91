package raft

import (
	"fmt"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"

	pb "go.etcd.io/raft/v3/raftpb"
)

// joining is the state of a voter that may have forgotten votes and acknowledgements: its disk was replaced, or it starts for
// the first time in an old quorum, which looks the same to it. If it voted at once, acknowledged changes could be lost. Example
// with three voters: one leads, the second acknowledged a change and lost its disk, the third lacks the change and now gets the
// vote of the second.
//
// So it joins in two stages, which are stored in quorum-state:
//
// 1. It asks all other voters for their epochs, by a pre-vote that nobody grants, and does nothing else. Every epoch that it
// voted in before was the epoch of a candidate, so the answers show the highest one. After askTicks, the answers of a majority
// of all voters, without this one, are enough.
//
// 2. It starts an epoch above all answers. A leader of an older epoch steps down when it learns of that, forgets what this
// voter acknowledged before, and is elected again by the others. This voter accepts entries from leaders of later epochs, but
// does not vote until it has an entry of such an epoch. That leader was elected without this voter, so it has all committed
// entries, and then this voter has them too.
type joining struct {
	epochs map[int32]uint64 // answers of the first stage
	ticks  int              // since it began
}

// askTicks is how long the first stage waits for all voters: ten election timeouts.
const askTicks = 10 * electionTicks

// openJoining decides whether this voter must join. found says whether there was a quorum-state.
func (e *eventLoop) openJoining(found bool) error {
	others := e.voters.Others(e.o.NodeID)
	empty := e.log.LastIndex() == 0
	switch {
	case len(others) == 0 || e.voters.Find(e.o.NodeID) == nil:
		e.quorum.Joining, e.quorum.NewVoter = nil, false
	case e.quorum.Joining != nil:
		e.join = &joining{epochs: map[int32]uint64{}}
	case empty && e.o.NeverVoted:
		e.quorum.NewVoter = true
		return e.saveQuorum()
	case e.quorum.NewVoter:
	case !empty && e.log.Lacks(e.o.Seen):
		e.o.Logger.Warn("the metadata log lacks records that this node has used: it does not vote until it has caught up with a leader",
			"directory", e.dir, "end", e.log.EndOffset(), "used_offset", e.o.Seen.Offset)
		return e.startJoining()
	case empty && (e.o.Joining || !e.o.Seen.IsZero()):
		e.o.Logger.Warn("this voter has no metadata log: it does not vote until it has caught up with a leader", "voters", e.voters.IDs())
		return e.startJoining()
	case !empty && !found:
		e.o.Logger.Error("quorum-state is missing: this node does not vote until it has caught up with a leader", "directory", e.dir)
		return e.startJoining()
	}
	return nil
}

func (e *eventLoop) startJoining() error {
	e.join = &joining{epochs: map[int32]uint64{}}
	e.quorum.Joining = new(int32)
	return e.saveQuorum()
}

// joinAgain starts to join because the leader knows that this voter acknowledged more than it has.
func (e *eventLoop) joinAgain(heartbeat *pb.Message) error {
	e.o.Logger.Error("acknowledged records are missing at the end of the metadata log: this node does not vote until it has caught up with a leader",
		"directory", e.dir, "entries", e.log.LastIndex(), "acknowledged", heartbeat.GetCommit(), "offset", e.log.EndOffset())
	if err := e.startJoining(); err != nil {
		return err
	}
	if len(e.voters.Others(e.o.NodeID)) == 0 {
		return e.beginEpoch(heartbeat.GetTerm()) // the list of voters was lost with the log, so there is nobody else to ask
	}
	return e.askEpochs()
}

func (e *eventLoop) asking() bool { return e.join != nil && *e.quorum.Joining == 0 }

// mayHandle handles the answers for a joining voter, and reports whether Raft may handle a message.
func (e *eventLoop) mayHandle(m *pb.Message) (bool, error) {
	if e.asking() {
		if from := nodeID(m.GetFrom()); m.GetType() == pb.MsgPreVoteResp && e.voters.Find(from) != nil {
			e.join.epochs[from] = m.GetTerm()
			return false, e.finishAsking()
		}
		return false, nil
	}
	kind := m.GetType()
	return kind == pb.MsgApp || kind == pb.MsgHeartbeat || kind == pb.MsgSnap, nil
}

// askEpochs asks the voters that have not answered yet.
func (e *eventLoop) askEpochs() error {
	if !e.asking() {
		return nil
	}
	for _, v := range e.voters.Others(e.o.NodeID) {
		if _, ok := e.join.epochs[v.ID]; ok {
			continue
		}
		ask := &pb.Message{
			Type: new(pb.MsgPreVote), From: new(raftID(e.o.NodeID)), To: new(raftID(v.ID)),
			Term: new(uint64(1)), LogTerm: new(uint64(0)), Index: new(uint64(0)),
		}
		if err := e.sendOne(ask); err != nil {
			return err
		}
	}
	return nil
}

// tickJoining is a tick of a joining voter.
func (e *eventLoop) tickJoining() error {
	e.join.ticks++
	if !e.asking() {
		// A leader may have been elected in the epoch that this voter started, perhaps with an earlier vote of this voter. It
		// would remain leader, and this voter would never vote. So it starts the next epoch.
		s := e.node.BasicStatus()
		if s.Lead != 0 && s.GetTerm() == uint64(*e.quorum.Joining) {
			return e.beginEpoch(s.GetTerm())
		}
		// This node may be a voter only by its own controller.quorum.voters, while the log of the others names its former disk. Then no
		// leader contacts it. They may not have known what is committed when they answered in the first stage.
		if s.Lead == 0 && e.join.ticks%electionTicks == 0 {
			e.askWhetherLeftOut()
		}
		return nil
	}
	if e.join.ticks%2 == 0 {
		if err := e.askEpochs(); err != nil {
			return err
		}
	}
	return e.finishAsking()
}

// finishAsking ends the first stage if enough voters have answered.
func (e *eventLoop) finishAsking() error {
	others := len(e.voters.Voters) - 1
	majority := len(e.voters.Voters)/2 + 1
	if n := len(e.join.epochs); n < others && (n < majority || e.join.ticks < askTicks) {
		return nil
	}
	highest := uint64(max(e.quorum.LeaderEpoch, e.log.LastEpoch()))
	for _, epoch := range e.join.epochs {
		highest = max(highest, epoch)
	}
	return e.beginEpoch(highest)
}

// beginEpoch starts the second stage, in an epoch above the given one.
func (e *eventLoop) beginEpoch(highest uint64) error {
	if highest >= metalog.MaxEpoch {
		return fmt.Errorf("%w: a voter is at epoch %d, over %d", journal.ErrCorrupt, highest, metalog.MaxEpoch)
	}
	epoch := highest + 1
	// The library has no function to start an epoch, but this message does nothing else.
	if err := e.node.Step(e.message(pb.MsgForgetLeader, e.o.NodeID, int32(epoch))); err != nil {
		return err
	}
	// Term and stage are stored in one file, before a message of the new epoch is sent.
	e.quorum.LeaderEpoch, e.quorum.VotedID, e.quorum.LeaderID = int32(epoch), -1, -1
	e.quorum.Joining = new(int32(epoch))
	return e.saveQuorum()
}

// finishJoining ends the second stage when this voter has an entry of a leader that was elected without it.
func (e *eventLoop) finishJoining() error {
	if e.quorum.NewVoter && e.leader >= 0 && e.log.LastEpoch() == e.quorum.LeaderEpoch {
		e.quorum.NewVoter = false
		if err := e.saveQuorum(); err != nil {
			return err
		}
	}
	if e.join == nil || e.asking() || e.log.LastEpoch() <= *e.quorum.Joining {
		return nil
	}
	e.join = nil
	e.quorum.Joining = nil
	if err := e.saveQuorum(); err != nil {
		return err
	}
	e.o.Logger.Info("this node has caught up with the leader and votes again", "epoch", e.quorum.LeaderEpoch, "offset", e.log.EndOffset())
	return nil
}

// awaitsLog reports whether this voter must leave the lead to others that have the log. Then it starts no election, and votes for no
// candidate with an empty log.
//
// A new voter has forgotten nothing, so it may vote. But new voters can be a majority, and must not elect one of themselves: the log
// was committed without them. With Options.NeverVoted it waits until it has a batch of a leader's own epoch, and so all that was
// committed before. A voter that may have been restored waits too, see reportedEnd.
func (e *eventLoop) awaitsLog() bool {
	if e.quorum.NewVoter || e.log.EndOffset() < e.reportedEnd() {
		return true
	}
	return e.log.EndOffset() == 0 && len(e.votersWithLog()) > 0
}
