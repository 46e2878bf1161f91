package raft

import (
	"errors"
	"fmt"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kerr"
	etcd "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// Receive validates the messages of another voter, and queues them for the event loop. An error
// wraps the Kafka error code for the sender. Messages that are stale or do not fit into the queue
// are dropped without an error. Receive does not block.
func (e *Engine) Receive(r *MessageRequest) error {
	if err := e.checkRequest(r); err != nil {
		return err
	}
	otherDisk := e.fromOtherDisk(r)
	var messages []*pb.Message
	var offsets []Offsets
	size := 0
	for i, data := range r.Messages {
		m, err := e.decode(r.From, data)
		if err != nil {
			return fmt.Errorf("%w: message %d of node %d: %w", kerr.InvalidRequest, i, r.From, err)
		}
		if otherDisk && etcd.IsResponseMsg(m.GetType()) {
			// The sender has a voter's node id but another directory id, so its disk was replaced.
			// Ignore its votes and acknowledgements, because it has forgotten how it voted before.
			continue
		}
		messages = append(messages, m)
		offsets = append(offsets, r.Offsets[i])
		size += len(data)
	}
	e.shared.mu.Lock()
	full := e.shared.inboxBytes > 0 && e.shared.inboxBytes+size > maxInboxBytes ||
		!e.shared.stall.since.IsZero() && len(e.shared.queue) > maxStalledQueue
	e.shared.stall.noteLeader(r.From, messages)
	if !full {
		e.shared.inboxBytes += size
		e.shared.directoryIDs[r.From] = r.FromDirectory
	}
	e.shared.mu.Unlock()
	if full {
		return nil
	}
	from := journal.Voter{ID: r.From, Endpoints: []journal.Endpoint{{Host: r.FromHost, Port: r.FromPort}}}
	e.enqueue(func(loop *eventLoop) (err error) {
		loop.addUnlisted(from)
		for i := 0; i < len(messages) && err == nil; i++ {
			err = loop.handleAt(messages[i], offsets[i])
		}
		return err
	})
	return nil
}

// Handle is like Receive, but returns the result as a MessageResponse.
func (e *Engine) Handle(r *MessageRequest) *MessageResponse {
	resp := &MessageResponse{Version: r.Version, VotersOffset: e.removalOffset(r.From, r.FromDirectory)}
	if err := e.Receive(r); err != nil {
		resp.fail(err)
	}
	return resp
}

func (r *MessageResponse) fail(err error) {
	r.ErrorCode, r.Text = kerr.UnknownServerError.Code, err.Error()
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		r.ErrorCode = code.Code
	}
}

// checkRequest returns an error if a request is meant for another cluster, another node id, or
// another directory id.
func (e *Engine) checkRequest(r *MessageRequest) error {
	if err := checkAddressee(&e.o, r); err != nil {
		return err
	}
	e.shared.mu.Lock()
	votes := e.shared.voters.Find(r.To) != nil || e.shared.voters.MayStillVote(r.To, e.shared.status.Committed)
	e.shared.mu.Unlock()
	if !votes && r.ToDirectory == (journal.DirectoryID{}) {
		// The request names no directory id, so the sender knows this node id only from its
		// configuration. But the local log does not list this node as a voter. So the request is
		// meant for an earlier voter with the same node id, whose disk is gone.
		return fmt.Errorf("%w: the log of node %d does not say that it votes, and node %d does not know it by its directory id",
			kerr.InconsistentVoterSet, r.To, r.From)
	}
	return nil
}

// checkAddressee refuses messages that are not for this node.
func checkAddressee(o *Options, r *MessageRequest) error {
	switch {
	case r.ClusterID != o.ClusterID:
		return fmt.Errorf(
			"%w: node %d says that its cluster is %q, that of node %d is %q: one of controller.quorum.voters leads to the wrong process, or one directory was formatted for another cluster",
			kerr.InconsistentClusterID, r.From, r.ClusterID, o.NodeID, o.ClusterID)
	case r.To != o.NodeID:
		return fmt.Errorf("%w: a message for node %d came to node %d: controller.quorum.voters of node %d has the wrong address",
			kerr.InconsistentVoterSet, r.To, o.NodeID, r.From)
	case r.ToDirectory != (journal.DirectoryID{}) && r.ToDirectory != o.DirectoryID:
		return fmt.Errorf(
			"%w: node %d looks for the voter %d with directory id %s, this one has %s: its disk was replaced, so unless it has controller.quorum.auto.join.enable=true, remove the old voter and add this one (kafka-metadata-quorum remove-controller, add-controller)",
			kerr.InconsistentVoterSet, r.From, r.To, ident.UUID(r.ToDirectory), ident.UUID(o.DirectoryID))
	case r.From == o.NodeID || r.From < 0:
		return fmt.Errorf("%w: a message for node %d says that it comes from node %d", kerr.InconsistentVoterSet, r.To, r.From)
	}
	return nil
}

// fromOtherDisk reports whether the voter set lists the sender's node id with a different directory
// id. Requests from such a sender are still handled, because the local voter set may be stale.
func (e *Engine) fromOtherDisk(r *MessageRequest) bool {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	v := e.shared.voters.Find(r.From)
	return v != nil && v.DirectoryID != (journal.DirectoryID{}) && r.FromDirectory != v.DirectoryID
}

// removalOffset checks whether a node with the given directory id is outside the quorum. If the
// current voter set is committed and lacks that node, it returns the set's offset in the log.
// Otherwise it returns -1.
func (e *Engine) removalOffset(id int32, dir journal.DirectoryID) int64 {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	v := e.shared.voters.Find(id)
	if e.shared.voters.Version == 0 || e.shared.voters.Offset >= e.shared.status.Committed || v != nil && v.DirectoryID == dir {
		return -1
	}
	return e.shared.voters.Offset
}

var errBadMessage = errors.New("not a message of a voter")

// decode unmarshals a Raft message, and validates the fields that the Raft library would trust
// without checking.
func (e *Engine) decode(from int32, data []byte) (*pb.Message, error) {
	m := &pb.Message{}
	if err := proto.Unmarshal(data, m); err != nil {
		return nil, fmt.Errorf("%w: %v", errBadMessage, err)
	}
	if m.GetFrom() != raftID(from) || m.GetTo() != raftID(e.o.NodeID) {
		return nil, fmt.Errorf("%w: message is from node %d to node %d, want from %d to %d",
			errBadMessage, nodeID(m.GetFrom()), nodeID(m.GetTo()), from, e.o.NodeID)
	}
	if m.GetTerm() == 0 || m.GetTerm() > metalog.MaxEpoch {
		return nil, fmt.Errorf("%w: epoch %d", errBadMessage, m.GetTerm())
	}
	if m.GetIndex() > 1<<62 || m.GetCommit() > 1<<62 || m.GetRejectHint() > 1<<62 || m.GetLogTerm() > metalog.MaxEpoch {
		return nil, fmt.Errorf("%w: index %d, commit %d, hint %d of epoch %d",
			errBadMessage, m.GetIndex(), m.GetCommit(), m.GetRejectHint(), m.GetLogTerm())
	}
	switch m.GetType() {
	case pb.MsgApp:
		return m, checkEntries(m)
	case pb.MsgSnap:
		if c, ok := snapshotOf(m.GetSnapshot()); !ok {
			return nil, fmt.Errorf("%w: snapshot %s, index %d", errBadMessage, c.Name(), c.Index)
		}
	case pb.MsgAppResp, pb.MsgVote, pb.MsgVoteResp, pb.MsgHeartbeat,
		pb.MsgHeartbeatResp, pb.MsgTimeoutNow, pb.MsgPreVote, pb.MsgPreVoteResp:
	default:
		return nil, fmt.Errorf("%w: type %s", errBadMessage, m.GetType())
	}
	if len(m.GetEntries()) > 0 || len(m.GetResponses()) > 0 {
		return nil, fmt.Errorf("%w: %s with entries", errBadMessage, m.GetType())
	}
	return m, nil
}

// checkEntries returns an error unless the entries of m are valid record batches with consecutive
// indexes and offsets.
func checkEntries(m *pb.Message) error {
	index, term, offset := m.GetIndex(), m.GetLogTerm(), int64(-1)
	for _, entry := range m.GetEntries() {
		index++
		if entry.GetIndex() != index || entry.GetTerm() < term || entry.GetTerm() > m.GetTerm() {
			return fmt.Errorf("%w: entry %d of epoch %d after entry %d of epoch %d",
				errBadMessage, entry.GetIndex(), entry.GetTerm(), index-1, term)
		}
		term = entry.GetTerm()
		b, err := batchOf(entry)
		if err == nil {
			err = checkBatch(b, term, offset)
		}
		var voters bool
		if err == nil {
			_, voters, err = metalog.VotersAfter(b, metalog.VoterSet{})
		}
		if err == nil && voters != (entry.GetType() == pb.EntryConfChangeV2) {
			err = fmt.Errorf("its type is %s", entry.GetType())
		}
		if err != nil {
			return fmt.Errorf("%w: entry %d: %w", errBadMessage, index, err)
		}
		offset = b.NextOffset()
	}
	return nil
}

// checkBatch validates a batch from the leader before it is stored. Its leader epoch must equal the
// given Raft term. It must start at the given offset, unless that is negative.
func checkBatch(b record.Batch, term uint64, offset int64) error {
	first, rest, err := record.Next(b)
	switch {
	case err != nil:
		return err
	case len(rest) > 0 || len(first) > journal.MaxBatchBytes+record.HeaderSize:
		return fmt.Errorf("%d bytes, the batch has %d", len(b), len(first))
	case b.LeaderEpoch() != int32(term) || b.BaseOffset() < 0 || b.LastOffsetDelta() < 0 || b.NextOffset() < b.BaseOffset():
		return fmt.Errorf("batch at offset %d, %d records, epoch %d", b.BaseOffset(), b.NumRecords(), b.LeaderEpoch())
	case offset >= 0 && b.BaseOffset() != offset:
		return fmt.Errorf("batch at offset %d, the one before ends at %d", b.BaseOffset(), offset)
	}
	return b.CheckCRC()
}

// handle passes a message from another node to the Raft library. It first intercepts messages that
// are invalid or need special treatment, such as snapshots.
func (e *eventLoop) handle(m *pb.Message) error {
	now := e.node.BasicStatus()
	if e.join != nil {
		if ok, err := e.mayHandle(m); !ok || err != nil {
			return err
		}
	}
	switch m.GetType() {
	case pb.MsgHeartbeat:
		if m.GetTerm() >= now.GetTerm() && m.GetCommit() > e.log.LastIndex() {
			// The heartbeat's commit index is beyond the end of this node's log. A leader sends a
			// commit index only up to what the receiver has acknowledged, so this node must have
			// lost entries. The Raft library would panic on this message.
			return e.joinAgain(m)
		}
	case pb.MsgAppResp:
		if !m.GetReject() && m.GetTerm() == now.GetTerm() && m.GetIndex() > e.log.LastIndex() {
			return nil // A follower cannot acknowledge entries that its leader lacks.
		}
	case pb.MsgSnap:
		return e.handleOffer(m)
	case pb.MsgTimeoutNow:
		if e.voters.Find(e.o.NodeID) == nil {
			return nil
		}
	}
	if t := m.GetType(); t == pb.MsgApp || t == pb.MsgHeartbeat {
		e.silentTicks = 0
	}
	e.noteProgress(m)
	e.yield(m)
	if err := e.node.Step(m); err != nil {
		e.o.Logger.Debug("dropped a message of another voter", "type", m.GetType(), "from", nodeID(m.GetFrom()), "error", err)
		return nil
	}
	if now.RaftState == etcd.StateLeader && m.GetType() == pb.MsgAppResp && m.GetTerm() > now.GetTerm() {
		e.leadAgain()
	}
	return nil
}
