package raft

import (
	"fmt"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"

	pb "go.etcd.io/raft/v3/raftpb"
)

// joining is the state of a voter that may have forgotten its votes and acknowledgements because
// its disk was replaced. A first start in an existing quorum looks the same, and is treated alike.
// If the voter voted at once, committed changes could be lost. For example, leader A commits a
// change with the acknowledgement of B. B loses its disk and then elects C, which lacks the change.
//
// The voter therefore joins in two stages. The current stage is stored in quorum-state.
//
//  1. The voter asks all other voters for their epochs, using a pre-vote request, and ignores all
//     other messages. None of its forgotten votes can be in an epoch above the highest answer,
//     because the node that got the vote would have reported that epoch. After askTicks, answers
//     from a majority of the voter set, not counting this voter, are enough.
//  2. The voter moves to an epoch above all answers. The new epoch makes the leader step down and
//     forget this voter's earlier acknowledgements. The other voters then elect a leader in a still
//     later epoch, without this voter. Once this voter has an entry from that leader, it has all
//     committed entries, and may vote again.
type joining struct {
	// epochs maps each other voter to the current epoch that it has reported.
	epochs map[int32]uint64
	ticks  int // ticks counts the ticks since joining began.
}

// askTicks is how long a joining voter waits for all other voters to report their epochs. After
// that, a majority is enough.
const askTicks = 10 * electionTicks

// openJoining decides at startup whether this voter may have lost votes or records, and so must
// catch up before it votes. found is true if the file quorum-state exists.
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
	// Before accepting any entry, record in quorum-state that this voter must not vote yet.
	// Otherwise, after a restart, the voter would find a partly refilled log, assume that it has
	// lost nothing, and vote.
	e.quorum.Joining = new(int32)
	return e.saveQuorum()
}

// joinAgain stops this voter from voting until it has caught up. It is called when a heartbeat
// shows that this voter once acknowledged entries that its log now lacks.
func (e *eventLoop) joinAgain(heartbeat *pb.Message) error {
	e.o.Logger.Error(
		"acknowledged records are missing at the end of the metadata log: this node does not vote until it has caught up with a leader",
		"directory", e.dir, "entries", e.log.LastIndex(), "acknowledged", heartbeat.GetCommit(), "offset", e.log.EndOffset())
	if err := e.startJoining(); err != nil {
		return err
	}
	if len(e.voters.Others(e.o.NodeID)) == 0 {
		// This node has lost the voter set together with its log, so it cannot ask the other voters
		// for their epochs. Use the epoch in the leader's heartbeat.
		return e.beginEpoch(heartbeat.GetTerm())
	}
	return e.askEpochs()
}

// asking reports whether this voter is in the first stage of joining, in which it collects the
// epochs of the other voters.
func (e *eventLoop) asking() bool { return e.join != nil && *e.quorum.Joining == 0 }

// mayHandle reports whether a voter that is still joining the quorum may pass a message to Raft.
// While the voter collects the epochs of the other voters, it only records those epochs, and passes
// nothing. After that it passes only a leader's messages.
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

// askEpochs requests the current epoch from each voter that has not reported it yet. It does
// nothing unless this voter is joining the quorum and still collecting epochs.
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

// tickJoining replaces Raft's tick while this voter is joining, that is, catching up without the
// right to vote.
func (e *eventLoop) tickJoining() error {
	e.join.ticks++
	if !e.asking() {
		// This voter has lost its state, and may vote again only after an election in a later epoch
		// than e.quorum.Joining. If a leader is stable in that very epoch, no such election may
		// ever happen, so force one.
		s := e.node.BasicStatus()
		if s.Lead != 0 && s.GetTerm() == uint64(*e.quorum.Joining) {
			return e.beginEpoch(s.GetTerm())
		}
		// No leader has contacted this node. Perhaps it no longer counts as a voter, because the
		// voter set has the directory id of its former disk. Ask the other voters whether that is
		// so. Ask repeatedly, because they can confirm it only once they know that their voter set
		// is committed.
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

// finishAsking lets a joining voter begin to accept entries, if enough other voters have told it
// their epochs.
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

// beginEpoch moves a joining voter to the epoch highest+1. The argument is the newest epoch that
// the voter has heard of. From then on the voter accepts entries, but does not vote yet.
func (e *eventLoop) beginEpoch(highest uint64) error {
	if highest >= metalog.MaxEpoch {
		return fmt.Errorf("%w: a voter is at epoch %d, over %d", journal.ErrCorrupt, highest, metalog.MaxEpoch)
	}
	epoch := highest + 1
	// The Raft library has no call that raises the term. A MsgForgetLeader with a higher term has
	// exactly that effect.
	if err := e.node.Step(e.message(pb.MsgForgetLeader, e.o.NodeID, int32(epoch))); err != nil {
		return err
	}
	// Store LeaderEpoch and Joining in one atomic write, before sending any message of the new
	// epoch. A nonzero Joining lets this voter accept entries again. The higher LeaderEpoch ensures
	// that it accepts none from the old leader, which does not know that this voter has lost
	// entries.
	e.quorum.LeaderEpoch, e.quorum.VotedID, e.quorum.LeaderID = int32(epoch), -1, -1
	e.quorum.Joining = new(int32(epoch))
	return e.saveQuorum()
}

// finishJoining lifts the restrictions on this voter once it has caught up:
//   - A voter that had lost its state may vote again once its log has an entry from a leader that
//     was elected without its vote.
//   - A voter that is new to the quorum may campaign once its log has an entry of the current
//     leader's epoch.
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

// awaitsLog reports whether this voter must wait to receive the log from another voter. While it
// waits, it does not campaign, and does not vote for a candidate with an empty log. Otherwise
// several new voters could form a majority and elect one of themselves, which would lose the
// committed log.
//
// A voter waits in three cases:
//   - It was newly added to the quorum (Options.NeverVoted), and has no batch from the current
//     leader's epoch yet. Once it has one, it has all earlier commits.
//   - It may have been restored from a backup; see reportedEnd.
//   - Its log is empty, and another voter is known to have a log.
func (e *eventLoop) awaitsLog() bool {
	if e.quorum.NewVoter || e.log.EndOffset() < e.reportedEnd() {
		return true
	}
	return e.log.EndOffset() == 0 && len(e.votersWithLog()) > 0
}
