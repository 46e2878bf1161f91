package raft

import (
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/protocol/record"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A Raft index counts batches, but a snapshot written by Apache Kafka does not record how many
// batches it covers. Two voters that started from Apache Kafka's files may therefore have different
// indexes for the same batch; only offsets agree on all nodes. So the sender of a message
// translates its indexes to offsets, and the receiver translates the offsets to its own indexes.

// Offsets contains the log offsets that are sent along with a Raft message. Each Raft index in the
// message is represented by the end offset of its batch.
type Offsets struct {
	// End corresponds to the message's Index, or to RejectHint in a rejection.
	End int64
	// Commit corresponds to the message's commit index.
	Commit int64
	// Report describes the sender's log, so that the receiver can check that both have the same
	// committed batches. It is nil in most messages that stand for a request or response of Apache
	// Kafka.
	Report *Report
}

// unmatched is a bit that a follower sets in the index of an incoming MsgApp whose batches do not
// continue the follower's log. The huge index makes Raft reject the message. The follower clears
// the bit in the outgoing rejection, so that the leader gets back the index that it sent.
const unmatched = 1 << 63

// unsaved holds the batches that the event loop is about to write to the log. Raft messages that
// are sent before the write may already refer to them.
type unsaved struct {
	first   uint64 // first is the Raft index of batches[0].
	batches []record.Batch
}

// appended is the end position of the last MsgApp that this follower has passed to Raft but not yet
// written to disk. If the next MsgApp starts at this position, the follower can translate that
// message's offsets to Raft indexes without first syncing the log.
type appended struct {
	term, index uint64
	offset      int64
}

// offsetsOf translates the indexes of an outgoing message to offsets. ok is false if the term or
// the log has changed since Raft created the message. The message must then be dropped, because its
// indexes may now refer to different batches.
func (e *eventLoop) offsetsOf(m *pb.Message) (at Offsets, ok bool) {
	current := m.GetTerm() >= e.node.BasicStatus().GetTerm()
	switch m.GetType() {
	case pb.MsgApp, pb.MsgVote, pb.MsgPreVote:
		if m.GetIndex() == 0 && m.GetType() == pb.MsgPreVote {
			// There is no index to translate. Either the log is empty, or this voter is joining the
			// quorum and sends the PreVote only to learn the other voters' epochs.
			return at, true
		}
		var epoch int32
		at.End, epoch, ok = e.endOf(m.GetIndex())
		at.Commit, _, _ = e.endOf(m.GetCommit())
		return at, current && ok && uint64(epoch) == m.GetLogTerm()
	case pb.MsgHeartbeat:
		at.Commit, _, _ = e.endOf(m.GetCommit())
		return at, current
	case pb.MsgAppResp:
		index := m.GetIndex()
		if m.GetReject() {
			index, m.Index = m.GetRejectHint(), new(m.GetIndex()&^unmatched)
		}
		at.End, _, _ = e.endOf(index)
		return at, current
	}
	return at, true
}

// endOf returns the end offset and the epoch of the batch at a Raft index. It returns zeros and
// false if that batch is unknown.
func (e *eventLoop) endOf(index uint64) (offset int64, epoch int32, ok bool) {
	if u := e.unsaved; len(u.batches) > 0 && index >= u.first {
		if index-u.first >= uint64(len(u.batches)) {
			return 0, 0, false
		}
		b := u.batches[index-u.first]
		return b.NextOffset(), b.LeaderEpoch(), true
	}
	switch l := e.log; {
	case index == l.FirstIndex()-1:
		return l.Snapshot().End, l.Snapshot().Epoch, true
	case index < l.FirstIndex() || index > l.LastIndex():
		return 0, 0, false
	default:
		return l.At(index).End(), l.At(index).Epoch, true
	}
}

// matching returns the Raft index of the batch that ends at offset. ok is false unless that batch
// exists and has the given epoch.
func (e *eventLoop) matching(offset int64, epoch int32) (index uint64, ok bool) {
	index = e.log.IndexUpTo(offset)
	end, has, ok := e.endOf(index)
	return index, ok && end == offset && has == epoch
}

// handleAt processes an incoming Raft message that came with log offsets. Raft indexes can differ
// between nodes, but offsets cannot. So before Raft gets the message, the sender's indexes are
// replaced with this node's indexes for the same offsets.
func (e *eventLoop) handleAt(m *pb.Message, at Offsets) error {
	if ok, err := e.admits(m, at); !ok || err != nil {
		return err
	}
	claimed := func(offset int64) *uint64 {
		if offset > e.log.EndOffset() {
			// The offset is beyond this node's log, so its Raft index is unknown. Raft only needs
			// to see an index that is beyond the log.
			return new(e.log.LastIndex() + 1)
		}
		return new(e.log.IndexUpTo(offset))
	}
	switch m.GetType() {
	case pb.MsgVote, pb.MsgPreVote:
		// The candidate's end offset is converted to a Raft index by looking it up in the stored
		// log. Raft compares that index with its own last index, which counts entries that are not
		// stored yet. So store the pending entries before the conversion.
		if err := e.drain(); err != nil {
			return err
		}
		m.Index = claimed(at.End)
	case pb.MsgHeartbeat:
		m.Commit = claimed(at.Commit)
		if b := subject(m, at); b.End > e.log.Snapshot().End && e.log.IDAt(b.End).Excludes(b) {
			// The heartbeat refers to a batch that this voter once acknowledged, but the local log
			// now has a different batch at that offset. So the voter has lost records. Signal that
			// to e.handle by setting the heartbeat's commit index beyond the end of the log.
			m.Commit = new(e.log.LastIndex() + 1)
		}
	case pb.MsgAppResp:
		if m.GetReject() {
			m.RejectHint = new(e.log.IndexUpTo(at.End))
		} else {
			m.Index = claimed(at.End)
		}
	case pb.MsgApp:
		if err := e.numberAppend(m, at); err != nil {
			return err
		}
	}
	return e.handle(m)
}

// handleUnnumbered is like handleAt, but for a message whose indexes need no translation. Such a
// message stands for a request or response of an Apache Kafka voter.
func (e *eventLoop) handleUnnumbered(m *pb.Message) error {
	if ok, err := e.admits(m, Offsets{Commit: -1}); !ok || err != nil {
		return err
	}
	return e.handle(m)
}

// numberAppend translates the Raft indexes in a leader's MsgApp to this node's indexes. The same
// batch can have a different index on each node.
func (e *eventLoop) numberAppend(m *pb.Message, at Offsets) error {
	index, commit := e.appended.index, uint64(0)
	if e.appended.term != m.GetTerm() || e.appended.offset != at.End {
		// Store Raft's pending entries, so that the lookups below find them in the log.
		if err := e.drain(); err != nil {
			return err
		}
		if at.End < e.log.OffsetAfter(e.applied) {
			// The leader's entries start below this follower's commit index. Drop them, and set the
			// message's index to 0. Raft then replies with the follower's commit index, from which
			// the leader can continue.
			m.Index, m.Entries = new(uint64(0)), nil
			return nil
		}
		var ok bool
		if index, ok = e.matching(at.End, int32(m.GetLogTerm())); !ok {
			m.Index, m.Entries = new(m.GetIndex()|unmatched), nil
			return nil
		}
		commit = e.log.IndexUpTo(min(at.Commit, at.End))
	}
	m.Index = new(index)
	end := at.End
	for _, entry := range m.GetEntries() {
		if end <= at.Commit {
			commit = index
		}
		b, err := batchOf(entry)
		if err != nil {
			return err
		}
		index, end = index+1, b.NextOffset()
		entry.Index = new(index)
	}
	if end <= at.Commit {
		commit = index
	}
	m.Commit = new(commit)
	if !e.asking() {
		e.appended = appended{m.GetTerm(), index, end}
	}
	return nil
}

// numberSnapshot chooses this node's Raft index for a snapshot received from the leader, and
// reports whether the local log already contains the snapshot's records.
//
// It prefers the leader's index, for compatibility with voters that send version 1 of gregor's Raft
// messages. That version has no offsets, so it works only if all nodes use the same indexes.
func (e *eventLoop) numberSnapshot(c metalog.Checkpoint) (index uint64, have bool) {
	if c.End <= e.log.OffsetAfter(e.applied) {
		return e.applied, true
	}
	if index, ok := e.matching(c.End, c.Epoch); ok {
		return index, true
	}
	if _, epoch, ok := e.endOf(c.Index); c.Index <= e.applied || ok && epoch == c.Epoch {
		return e.log.LastIndex() + 1, false
	}
	return c.Index, false
}
