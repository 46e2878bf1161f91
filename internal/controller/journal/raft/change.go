package raft

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/protocol/ident"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// ChangeVoters implements journal.Quorum. A change is a batch of the log that names all voters. A node uses it as soon as it is
// in its log, see voterSet. The engine writes the batch, not the controller. So the handler is told to follow during the
// change, and to lead again afterwards.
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
		index, refused = loop.proposeChange(change)
		epoch = loop.quorum.LeaderEpoch
		return nil
	})
	if err = errors.Join(err, refused); err != nil || index == 0 || e.isStepped() {
		return err
	}
	if change.AckWhenWritten {
		return e.do(ctx, (*eventLoop).drain)
	}
	for {
		s := e.Status() // first, so that no change is missed before the wait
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

// outcome reports whether the entry with an index and epoch is committed, or lost.
func (e *eventLoop) outcome(index uint64, epoch int32) (done, lost bool) {
	if index < e.log.FirstIndex() {
		return true, false // in a snapshot: this entry was committed, or another one after leadership was lost
	}
	if index > e.log.LastIndex() || e.log.At(index).Epoch != epoch {
		return false, e.quorum.LeaderEpoch != epoch || !e.isLeader
	}
	return index <= e.applied, false
}

// recentlyMs is how long a node that has paused its fetches still counts as caught up.
const recentlyMs = 5000

// awaitCaughtUp waits until a new voter has caught up with the log. Otherwise the quorum could commit less, or nothing, until
// it has. paused says that the voter does not fetch meanwhile.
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
		return fmt.Errorf("%w: node %d with directory id %s does not fetch up to offset %d: is it running, with controller.quorum.bootstrap.servers set?",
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

// proposeChange writes a change of the voters, and returns its index; 0 if nothing changes.
func (e *eventLoop) proposeChange(change journal.VoterChange) (uint64, error) {
	if err := e.drain(); err != nil {
		return 0, err
	}
	if !e.isLeader {
		return 0, fmt.Errorf("%w: %d leads", journal.ErrNotLeader, e.leader)
	}
	if !e.handlerLeads || e.log.ChangesVotersAfter(e.applied) {
		return 0, journal.ErrChangePending
	}
	if change.Update != nil && e.voters.Version == 0 {
		return 0, nil // Apache Kafka's voters report to every leader, but the configuration names the voters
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
		// A removed leader must not commit its own removal without a vote, so another voter must lead first.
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

// recordVersion proposes kraft.version and the voters for the log if only a snapshot has them, and reports whether it did. A new
// leader does that before the handler leads. Nobody fetches the snapshot at offset 0 (KIP-853), and a node that has followed
// the log all the time never fetches a later one. Earlier releases left the records out, and a snapshot does not tell whether
// the log before it had them. So they are written again after a snapshot, which changes nothing for a node that has them.
func (e *eventLoop) recordVersion() bool {
	if e.voters.Version == 0 || e.log.HasVersion() {
		return false
	}
	if e.node.HasReady() {
		// It may be this batch, which is not in the log yet. The next step asks again.
		return true
	}
	_, err := e.proposeVoters(e.voters)
	return err == nil
}

// proposeVoters proposes a set of voters after all appended batches.
func (e *eventLoop) proposeVoters(next metalog.VoterSet) (uint64, error) {
	b := metalog.VotersBatch(e.tail, e.quorum.LeaderEpoch, e.o.Now().UnixMilli(), next, !e.log.HasVersion())
	data, err := proto.Marshal(&pb.ConfChangeV2{Context: b})
	if err != nil {
		return 0, err
	}
	index := e.log.LastIndex() + 1
	// The new set is in force before the entry is sent, so that the removed voter does not receive it. Otherwise that voter
	// would consider itself removed, start no election and refuse its vote to shorter logs, although the change may fail.
	before := e.config
	e.configure(next)
	m := &pb.Message{Type: new(pb.MsgProp), From: new(raftID(e.o.NodeID)), Entries: []*pb.Entry{{Type: new(pb.EntryConfChangeV2), Data: data}}}
	if err := e.node.Step(m); err != nil {
		e.configure(before)
		return 0, fmt.Errorf("%w: %v", journal.ErrNotLeader, err)
	}
	return index, nil
}

// votersForLog returns the voters as the log names them, with directory ids and endpoints. The configuration does not have all of
// these. A voter that is being removed needs neither, because it is not written: it may have died before this node was elected.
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
			return set, fmt.Errorf("%w: the controller endpoint of voter %d is not known; name it in controller.quorum.voters", journal.ErrInvalidVoter, v.ID)
		}
	}
	return set, nil
}
