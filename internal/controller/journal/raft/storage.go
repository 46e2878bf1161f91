package raft

import (
	"encoding/binary"
	"fmt"

	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/protocol/record"

	etcd "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// storage implements the Raft library's Storage interface on the metadata log.
type storage struct {
	log  *metalog.Log
	hard *pb.HardState
	// failed is the last error from reading the log. The Raft library panics on such an error.
	failed error
}

// raftID converts a node id to an id for the Raft library, which reserves 0 for "no node".
func raftID(node int32) uint64 { return uint64(node) + 1 }

// nodeID is the inverse of raftID. It returns -1 for "no node".
func nodeID(raft uint64) int32 { return int32(raft) - 1 }

func (s *storage) InitialState() (*pb.HardState, *pb.ConfState, error) {
	return s.hard, s.confState(), nil
}

// confState returns the newest voter set in the log, whether committed or not; see
// metalog.VoterSet.
func (s *storage) confState() *pb.ConfState {
	return pb.EnsureConfState(&pb.ConfState{Voters: raftIDs(s.log.Voters())})
}

func (s *storage) FirstIndex() (uint64, error) { return s.log.FirstIndex(), nil }

func (s *storage) LastIndex() (uint64, error) { return s.log.LastIndex(), nil }

func (s *storage) Term(index uint64) (uint64, error) {
	switch {
	case index == s.log.FirstIndex()-1:
		return uint64(s.log.Snapshot().Epoch), nil
	case index < s.log.FirstIndex():
		return 0, etcd.ErrCompacted
	case index > s.log.LastIndex():
		return 0, etcd.ErrUnavailable
	}
	return uint64(s.log.At(index).Epoch), nil
}

func (s *storage) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	if lo < s.log.FirstIndex() {
		return nil, etcd.ErrCompacted
	}
	if hi > s.log.LastIndex()+1 {
		return nil, etcd.ErrUnavailable
	}
	var entries []*pb.Entry
	var size uint64
	for index := lo; index < hi; index++ {
		e := s.log.At(index)
		size += uint64(e.Size)
		if size > maxSize && len(entries) > 0 {
			break
		}
		batch, err := e.Read()
		if err != nil {
			s.failed = err
			return nil, err
		}
		entry, err := raftEntry(index, batch, e.ChangesVoters)
		if err != nil {
			return nil, err
		}
		entries = append(entries, entry)
	}
	return entries, nil
}

// raftEntry wraps a batch in a Raft entry. A batch that changes the voters goes into the Context
// field of a ConfChangeV2.
//
// The log stores Raft's empty entry at the start of a term as a LeaderChange batch. That batch is
// wrapped like any other, so that all voters store the same bytes.
func raftEntry(index uint64, b record.Batch, voters bool) (*pb.Entry, error) {
	e := &pb.Entry{Index: new(index), Term: new(uint64(b.LeaderEpoch())), Type: new(pb.EntryNormal), Data: b}
	if voters {
		data, err := proto.Marshal(&pb.ConfChangeV2{Context: b})
		if err != nil {
			return nil, err
		}
		e.Type, e.Data = new(pb.EntryConfChangeV2), data
	}
	return e, nil
}

// batchOf returns the batch of an entry; nil for the empty entry that begins a leader's term.
func batchOf(e *pb.Entry) (record.Batch, error) {
	switch e.GetType() {
	case pb.EntryNormal:
		return e.GetData(), nil
	case pb.EntryConfChangeV2:
		var c pb.ConfChangeV2
		if err := proto.Unmarshal(e.GetData(), &c); err != nil {
			return nil, err
		}
		return c.GetContext(), nil
	}
	return nil, fmt.Errorf("type %s", e.GetType())
}

// Snapshot returns a reference to the newest snapshot; the receiver downloads the file separately.
// The reference lists the current voters rather than the voters in the file, because Raft ignores a
// snapshot that does not list its receiver.
func (s *storage) Snapshot() (*pb.Snapshot, error) {
	c := s.log.Snapshot()
	if c.Index == 0 {
		return nil, etcd.ErrSnapshotTemporarilyUnavailable
	}
	return &pb.Snapshot{
		Data:     binary.BigEndian.AppendUint64(nil, uint64(c.End)),
		Metadata: &pb.SnapshotMetadata{Index: new(c.Index), Term: new(uint64(c.Epoch)), ConfState: s.confState()},
	}, nil
}

// snapshotOf identifies the snapshot file to which a Raft snapshot message refers. It returns false
// if the message is invalid.
func snapshotOf(s *pb.Snapshot) (c metalog.Checkpoint, ok bool) {
	m := s.GetMetadata()
	if len(s.GetData()) != 8 || m.GetTerm() > metalog.MaxEpoch || m.GetIndex() == 0 || m.GetIndex() > 1<<62 {
		return c, false
	}
	c = metalog.Checkpoint{End: int64(binary.BigEndian.Uint64(s.GetData())), Epoch: int32(m.GetTerm()), Index: m.GetIndex()}
	return c, c.End > 0
}
