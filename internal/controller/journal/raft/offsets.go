package raft

import (
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/protocol/record"

	pb "go.etcd.io/raft/v3/raftpb"
)

// Raft counts batches, and a snapshot of Apache Kafka does not say how many it contains. So two voters that began with Apache
// Kafka's files have different indexes for the same batch. Only offsets are the same everywhere. Each message is sent with the
// offsets that its indexes stand for, and the receiver puts in its own indexes.

// Offsets are the positions in a message, each as the offset after the batch.
type Offsets struct {
	End    int64 // of Index; in a rejection, of RejectHint
	Commit int64
	Report *Report // nil from an older version
}

// unmatched is added to the index of an append that does not fit this log. Raft then rejects it, and the rejection returns the
// leader's own index.
const unmatched = 1 << 63

// unsaved are the batches that step is about to store.
type unsaved struct {
	first   uint64 // index
	batches []record.Batch
}

// appended is the end of the last append that Raft has accepted since the last step. The next one can follow it without a sync
// between them.
type appended struct {
	term, index uint64
	offset      int64
}

// offsetsOf returns the offsets for a message of this node. ok is false if the log has changed since Raft made the message. Then it
// is not sent.
func (e *eventLoop) offsetsOf(m *pb.Message) (at Offsets, ok bool) {
	current := m.GetTerm() >= e.node.BasicStatus().GetTerm()
	switch m.GetType() {
	case pb.MsgApp, pb.MsgVote, pb.MsgPreVote:
		if m.GetIndex() == 0 && m.GetType() == pb.MsgPreVote {
			return at, true // an empty log, or a joining voter that asks for epochs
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

// endOf returns the offset after the batch with an index, and its epoch. They are 0 if the log does not have it.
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

// matching returns the index of the batch that ends at an offset, if it has this epoch.
func (e *eventLoop) matching(offset int64, epoch int32) (index uint64, ok bool) {
	index = e.log.IndexUpTo(offset)
	end, has, ok := e.endOf(index)
	return index, ok && end == offset && has == epoch
}

// handleAt is handle for a message with offsets.
func (e *eventLoop) handleAt(m *pb.Message, at Offsets) error {
	if ok, err := e.admits(m, at); !ok || err != nil {
		return err
	}
	claimed := func(offset int64) *uint64 {
		if offset > e.log.EndOffset() {
			return new(e.log.LastIndex() + 1) // handle knows what that means
		}
		return new(e.log.IndexUpTo(offset))
	}
	switch m.GetType() {
	case pb.MsgVote, pb.MsgPreVote:
		if err := e.drain(); err != nil {
			return err
		}
		m.Index = claimed(at.End)
	case pb.MsgHeartbeat:
		m.Commit = claimed(at.Commit)
		if b := subject(m, at); b.End > e.log.Snapshot().End && e.log.IDAt(b.End).Excludes(b) {
			m.Commit = new(e.log.LastIndex() + 1) // this voter has acknowledged other batches than it has now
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

// handleUnnumbered is handle for a message without offsets. Its sender has the same indexes as this node, or the message has none.
func (e *eventLoop) handleUnnumbered(m *pb.Message) error {
	offset := func(index uint64) int64 {
		if index == 0 {
			return 0
		}
		if end, _, ok := e.endOf(index); ok {
			return end
		}
		return -1
	}
	at := Offsets{End: offset(m.GetIndex()), Commit: offset(m.GetCommit())}
	if _, epoch, _ := e.endOf(m.GetIndex()); m.GetIndex() > e.log.IndexUpTo(e.committedEnd()) && uint64(epoch) != m.GetLogTerm() {
		at.End = -1 // the batches before the index may have other sizes there
	}
	if _, epoch, _ := e.endOf(m.GetCommit()); uint64(epoch) != m.GetTerm() {
		at.Commit = -1 // the leader may be about to replace the batch with that index
	}
	if entries := m.GetEntries(); len(entries) > 0 {
		first, err := batchOf(entries[0])
		if err != nil {
			return err
		}
		at.End = first.BaseOffset()
	}
	if ok, err := e.admits(m, at); !ok || err != nil {
		return err
	}
	return e.handle(m)
}

// numberAppend gives an append the indexes of this log.
func (e *eventLoop) numberAppend(m *pb.Message, at Offsets) error {
	index, commit := e.appended.index, uint64(0)
	if e.appended.term != m.GetTerm() || e.appended.offset != at.End {
		if err := e.drain(); err != nil { // so that the table has all that Raft has
			return err
		}
		if at.End < e.log.OffsetAfter(e.applied) {
			m.Index, m.Entries = new(uint64(0)), nil // Raft answers with what is committed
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

// numberSnapshot returns the index of a leader's snapshot in this log, and whether the log already has its records. The leader's
// index is kept if it can be: voters of format version 1 send no offsets, and need the same indexes everywhere.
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
