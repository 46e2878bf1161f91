package raft

import (
	"context"
	"fmt"
	"slices"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/protocol/ident"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// ChangeVoters implements journal.Quorum. A change is a control batch that lists all voters. It
// takes effect on a node as soon as it is in that node's log; see metalog.VoterSet.
//
// The batch takes up offsets that the controller expects to use for its own next records. So the
// engine pauses the controller with Handler.Follow, and resumes it with Handler.Lead after the
// commit.
func (e *Engine) ChangeVoters(ctx context.Context, change journal.VoterChange) error {
	if change.Add != nil {
		if err := e.awaitCaughtUp(ctx, *change.Add, change.AckWhenWritten); err != nil {
			return err
		}
	}
	if err := e.checkChange(ctx, change); err != nil {
		return err
	}
	var index uint64
	var epoch int32
	var refused error
	err := e.do(ctx, func(loop *eventLoop) error {
		if err := loop.drain(); err != nil {
			return err
		}
		index, refused = loop.proposeChange(change)
		epoch = loop.quorum.LeaderEpoch
		return nil
	})
	if err != nil {
		return err
	}
	if refused != nil || index == 0 || e.isStepped() {
		return refused
	}
	if change.AckWhenWritten {
		return e.do(ctx, (*eventLoop).drain)
	}
	for {
		// Read the status before checking the outcome, so that await cannot miss a commit that
		// happens in between.
		s := e.Status()
		var done, lost bool
		if err := e.do(ctx, func(loop *eventLoop) error { done, lost = loop.outcome(index, epoch); return nil }); err != nil {
			return err
		}
		if done {
			return nil
		}
		if lost {
			return fmt.Errorf("%w: it lost leadership before the change was committed", journal.ErrNotLeader)
		}
		if err := e.await(ctx, func() bool {
			return e.shared.status.Committed != s.Committed || e.shared.status.Epoch != s.Epoch || e.shared.status.Leader != s.Leader
		}); err != nil {
			return err
		}
	}
}

// outcome reports whether the entry that this node proposed at the given index and epoch is
// committed (done), or may have been replaced by a later leader (lost).
func (e *eventLoop) outcome(index uint64, epoch int32) (done, lost bool) {
	if index < e.log.FirstIndex() {
		// A snapshot has replaced the entry at this index. So some entry was committed there, but
		// it is certain to be the proposed one only if the leader epoch is unchanged. Otherwise
		// report the change as lost, so that the caller retries. Wrongly reporting success would be
		// worse: the operator might switch off a voter that is still needed.
		sameEpoch := e.quorum.LeaderEpoch == epoch
		return sameEpoch, !sameEpoch
	}
	if index > e.log.LastIndex() || e.log.At(index).Epoch != epoch {
		return false, e.quorum.LeaderEpoch != epoch || !e.isLeader
	}
	return index <= e.applied, false
}

// recentlyMs applies to a node that stops fetching while it waits to become a voter. The node may
// be added if it was caught up within this time.
const recentlyMs = 5000

// awaitCaughtUp runs on the leader. It waits until node v, which is to become a voter, has fetched
// the committed log. Adding a voter that is far behind could delay or block commits.
//
// The paused argument is true if v stops fetching while it waits to be added. It is then enough
// that v was caught up recently.
func (e *Engine) awaitCaughtUp(ctx context.Context, v journal.Voter, paused bool) error {
	if s := e.Status(); s.Leader != e.o.NodeID {
		return fmt.Errorf("%w: %d leads", journal.ErrNotLeader, s.Leader)
	}
	if v.DirectoryID == (journal.DirectoryID{}) || v.ID < 0 || len(v.Endpoints) == 0 {
		return fmt.Errorf("%w: voter %d needs a directory id and an endpoint", journal.ErrInvalidVoter, v.ID)
	}
	if slices.ContainsFunc(e.Voters(), func(w journal.Voter) bool { return w.ID == v.ID }) {
		return fmt.Errorf("%w: %d", journal.ErrDuplicateVoter, v.ID)
	}
	key := journal.VoterKey{ID: v.ID, DirectoryID: v.DirectoryID}
	began := e.Status()
	caughtUp := func() bool {
		o := e.shared.observers[key]
		if o != nil && paused && o.lastCaughtUpMs >= e.o.Now().UnixMilli()-recentlyMs {
			return true
		}
		return o != nil && o.offset >= began.Committed || e.shared.status.Leader != e.o.NodeID
	}
	if e.isStepped() {
		e.shared.mu.Lock()
		defer e.shared.mu.Unlock()
		if !caughtUp() {
			return journal.ErrNotCaughtUp
		}
		return nil
	}
	e.countAwaited(key, 1)
	defer e.countAwaited(key, -1)
	if err := e.await(ctx, caughtUp); err != nil {
		if ctx.Err() == nil {
			return err
		}
		return fmt.Errorf(
			"%w: node %d with directory id %s does not fetch up to offset %d: is it running, with controller.quorum.bootstrap.servers set?",
			journal.ErrNotCaughtUp, v.ID, ident.UUID(v.DirectoryID), began.Committed)
	}
	return nil
}

func (e *Engine) countAwaited(observer journal.VoterKey, n int) {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	e.shared.awaited[observer] += n
	if e.shared.awaited[observer] == 0 {
		delete(e.shared.awaited, observer)
	}
}

// proposeChange proposes a change of the voter set, and returns the entry's Raft index, or 0 if the
// change has no effect. The caller must first process Raft's pending output with e.drain.
func (e *eventLoop) proposeChange(change journal.VoterChange) (uint64, error) {
	if !e.isLeader {
		return 0, fmt.Errorf("%w: %d leads", journal.ErrNotLeader, e.leader)
	}
	// Changing one voter at a time is safe because every majority of the old set overlaps every
	// majority of the new set. Two uncommitted changes would break that overlap and allow two
	// leaders. So two conditions must hold:
	//   - This log has no uncommitted change.
	//   - This leader has committed a batch of its own epoch (e.handlerLeads). Before that, another
	//     voter may hold a change from an earlier leader, which could still be committed.
	if !e.handlerLeads || e.log.ChangesVotersAfter(e.applied) {
		return 0, journal.ErrChangePending
	}
	if change.Update != nil && e.voters.Version == 0 {
		// Apache Kafka's voters send their endpoints to every new leader. With kraft.version 0 the
		// configuration defines the endpoints, so there is nothing to store.
		return 0, nil
	}
	current, err := e.votersForLog(change.Remove)
	if err != nil {
		return 0, err
	}
	next, err := applyChange(current, change)
	if err != nil {
		return 0, err
	}
	if next.Find(e.o.NodeID) == nil {
		// The change removes this node, which is the leader. A change takes effect as soon as it is
		// appended, so the leader would no longer be a voter. Transfer the leadership instead, and
		// let the next leader remove this node.
		if !e.transfer() {
			return 0, fmt.Errorf("%w: the leader cannot remove itself while no other voter can take over", journal.ErrNotLeader)
		}
		return 0, fmt.Errorf("%w: this node leads and is to be removed; it hands leadership over first, ask again", journal.ErrNotLeader)
	}
	if e.voters.Version > 0 && sameVoters(e.voters, next) {
		return 0, nil
	}
	e.revokeLead()
	index, err := e.proposeVoters(next)
	if err == nil {
		e.o.Logger.Info("changing the voters", "from", e.voters.IDs(), "to", next.IDs(), "offset", e.tail, "epoch", e.quorum.LeaderEpoch)
	}
	return index, err
}

// recordVersion runs on a new leader. If the KRaftVersion and Voters records are only in the
// leader's snapshot, it proposes a batch that adds them to the log. It returns true if the leader
// must wait for that batch before it activates the controller (Handler.Lead).
//
// The records must be in the log because other nodes may never fetch the snapshot. No node fetches
// the snapshot at offset 0 (KIP-853), and only a lagging node fetches a later one.
//
// The records may already have been in an older, deleted part of the log. The leader cannot rely on
// that, because earlier releases did not write them. Writing them twice is harmless.
func (e *eventLoop) recordVersion() bool {
	if e.voters.Version == 0 || e.log.HasVersion() {
		return false
	}
	if e.node.HasReady() {
		// An earlier call may already have proposed the batch of voters, which would now be in
		// Raft's unprocessed output. Do not propose it twice. The event loop will call
		// recordVersion again.
		return true
	}
	_, err := e.proposeVoters(e.voters)
	return err == nil
}

// proposeVoters proposes a batch with the given voter set at the end of the log, and returns its
// Raft index.
func (e *eventLoop) proposeVoters(next metalog.VoterSet) (uint64, error) {
	b := metalog.VotersBatch(e.tail, e.quorum.LeaderEpoch, e.o.Now().UnixMilli(), next, !e.log.HasVersion())
	data, err := proto.Marshal(&pb.ConfChangeV2{Context: b})
	if err != nil {
		return 0, err
	}
	index := e.log.LastIndex() + 1
	// Switch to the new voter set before proposing the Raft entry with the change, so that the
	// entry is not sent to a voter that it removes. If that voter had the entry, it would stop
	// campaigning, and would refuse to vote for candidates that lack the entry. Should the entry
	// never be committed, the quorum might then be unable to elect a leader.
	before := e.config
	e.configure(next)
	m := &pb.Message{
		Type:    new(pb.MsgProp),
		From:    new(raftID(e.o.NodeID)),
		Entries: []*pb.Entry{{Type: new(pb.EntryConfChangeV2), Data: data}},
	}
	if err := e.node.Step(m); err != nil {
		e.configure(before)
		return 0, fmt.Errorf("%w: %v", journal.ErrNotLeader, err)
	}
	return index, nil
}

// votersForLog returns the current voters, each with the directory id and endpoint that a Voters
// record requires. The setting controller.quorum.voters has no directory ids, so the ids are taken
// from the voters' messages.
//
// A voter that is being removed needs no id or endpoint, because it will not be in the record. It
// may have died without ever sending a message to this leader.
func (e *eventLoop) votersForLog(removed *journal.VoterKey) (metalog.VoterSet, error) {
	if e.voters.Version > 0 {
		return e.voters, nil
	}
	set := metalog.VoterSet{Version: 1, Voters: slices.Clone(e.voters.Voters)}
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	for i := range set.Voters {
		v := &set.Voters[i]
		v.DirectoryID = e.shared.directoryIDs[v.ID]
		if v.ID == e.o.NodeID {
			v.DirectoryID = e.o.DirectoryID
		}
		if removed != nil && removed.ID == v.ID {
			continue
		}
		if v.DirectoryID == (journal.DirectoryID{}) {
			return set, fmt.Errorf("%w: the directory id of voter %d is not known yet: is it running?", journal.ErrInvalidVoter, v.ID)
		}
		if len(v.Endpoints) == 0 {
			return set, fmt.Errorf("%w: the controller endpoint of voter %d is not known; name it in controller.quorum.voters",
				journal.ErrInvalidVoter, v.ID)
		}
	}
	return set, nil
}
