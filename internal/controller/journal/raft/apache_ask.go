package raft

import (
	"encoding/binary"
	"errors"
	"fmt"

	"gregor/internal/base/health"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	pb "go.etcd.io/raft/v3/raftpb"
)

// askForVote translates Raft's request for a vote or pre-vote into a Vote request, and passes the
// response back to Raft.
func (e *eventLoop) askForVote(p *apacheVoter, m *pb.Message, at Offsets) {
	epoch, kind := int32(m.GetTerm()), pb.MsgVoteResp
	v := kmsg.VoteRequestTopicPartition{
		CandidateEpoch: epoch, CandidateID: e.o.NodeID, CandidateDirectoryID: e.o.DirectoryID, VoterDirectoryID: e.directoryOf(p.id),
		LastOffset: at.End, LastOffsetEpoch: int32(m.GetLogTerm()),
	}
	// A pre-vote carries the next epoch in Raft, but the current epoch in Apache Kafka.
	if m.GetType() == pb.MsgPreVote {
		v.PreVote, v.CandidateEpoch, kind = true, epoch-1, pb.MsgPreVoteResp
	}
	req := &kmsg.VoteRequest{ClusterID: new(e.o.ClusterID), VoterID: p.id}
	req.Topics = []kmsg.VoteRequestTopic{{Topic: ident.MetadataTopic, Partitions: []kmsg.VoteRequestTopicPartition{v}}}
	e.call(p, req, func(a apacheResponse) error {
		switch {
		case a.err == nil && a.granted, v.PreVote && errors.Is(a.err, peer.ErrUnsupported) && e.join == nil && e.quick.left == 0:
			// Voters that run Kafka 3 do not support pre-votes. Count their pre-vote as granted,
			// but only once the election timeout has passed. This node then starts an election no
			// sooner than a Kafka 3 voter would.
			return e.handleUnnumbered(e.message(kind, p.id, epoch))
		case a.err == nil || a.err == kerr.FencedLeaderEpoch:
			no := e.message(kind, p.id, a.epoch)
			no.Reject = new(true)
			return e.handle(no)
		}
		return nil
	})
}

// announce sends BeginQuorumEpoch to notify a voter that this node leads.
func (e *eventLoop) announce(p *apacheVoter) {
	b := kmsg.BeginQuorumEpochRequestTopicPartition{
		VoterDirectoryID: e.directoryOf(p.id), LeaderID: e.o.NodeID, LeaderEpoch: e.quorum.LeaderEpoch,
	}
	req := &kmsg.BeginQuorumEpochRequest{ClusterID: new(e.o.ClusterID), VoterID: p.id}
	req.Topics = []kmsg.BeginQuorumEpochRequestTopic{
		{Topic: ident.MetadataTopic, Partitions: []kmsg.BeginQuorumEpochRequestTopicPartition{b}},
	}
	for _, at := range e.ownEndpoints(e.voters) {
		req.LeaderEndpoints = append(req.LeaderEndpoints,
			kmsg.BeginQuorumEpochRequestLeaderEndpoint{Name: at.Name, Host: at.Host, Port: at.Port})
	}
	p.busy = true
	e.call(p, req, func(a apacheResponse) error {
		p.busy, p.paused = false, true
		if a.err == nil && a.epoch == b.LeaderEpoch {
			// Count the voter as alive even without fetches; it may be busy loading a snapshot.
			return e.handle(e.message(pb.MsgHeartbeatResp, p.id, a.epoch))
		}
		e.learnEpoch(a.epoch)
		return nil
	})
}

// endEpoch sends EndQuorumEpoch to all voters that run Apache Kafka. The successor then starts an
// election, and the others may vote for it.
func (e *eventLoop) endEpoch(successor *apacheVoter, epoch int32) {
	end := kmsg.EndQuorumEpochRequestTopicPartition{LeaderID: e.o.NodeID, LeaderEpoch: epoch, PreferredSuccessors: []int32{successor.id}}
	end.PreferredCandidates = []kmsg.EndQuorumEpochRequestTopicPartitionPreferredCandidate{
		{CandidateID: successor.id, CandidateDirectoryID: e.directoryOf(successor.id)},
	}
	for _, p := range e.apache {
		req := &kmsg.EndQuorumEpochRequest{ClusterID: new(e.o.ClusterID)}
		req.Topics = []kmsg.EndQuorumEpochRequestTopic{
			{Topic: ident.MetadataTopic, Partitions: []kmsg.EndQuorumEpochRequestTopicPartition{end}},
		}
		for _, at := range e.ownEndpoints(e.voters) {
			req.LeaderEndpoints = append(req.LeaderEndpoints,
				kmsg.EndQuorumEpochRequestLeaderEndpoint{Name: at.Name, Host: at.Host, Port: at.Port})
		}
		e.call(p, req, func(apacheResponse) error { return nil })
	}
}

// fetchFromApache sends a Fetch to a voter that is or may be the leader. The fetch offset
// acknowledges all earlier records, so the log must be synced.
func (e *eventLoop) fetchFromApache(p *apacheVoter) {
	epoch := int32(e.node.BasicStatus().GetTerm())
	if p.fromEpoch != epoch {
		p.fromEpoch, p.from = epoch, e.log.EndOffset()
	}
	var from journal.FetchPosition
	from.Offset, from.LastEpoch, _ = e.endOf(max(e.log.IndexUpTo(p.from), e.applied))
	// The response doubles as the leader's heartbeat, so it must arrive well within the election
	// timeout.
	req := fetchRequest(&e.o, epoch, from, e.o.ElectionTimeout/4)
	req.Topics[0].Partitions[0].HighWatermark = e.log.OffsetAfter(e.applied)
	p.busy = true
	e.call(p, req, func(a apacheResponse) error {
		p.busy, p.paused = false, a.epoch <= epoch
		if a.err != nil || a.epoch != epoch || epoch == 0 {
			e.learnEpoch(a.epoch)
			return nil
		}
		return e.handleApacheFetch(p, epoch, from, a.read)
	})
}

// handleApacheFetch translates a Fetch response from an Apache Kafka leader into a message for
// Raft.
func (e *eventLoop) handleApacheFetch(p *apacheVoter, epoch int32, from journal.FetchPosition, read journal.LogRead) error {
	if d := read.Diverging; d != nil && d.Offset < e.committedEnd() && uint64(epoch) == e.node.BasicStatus().GetTerm() {
		return e.refuse(e.message(pb.MsgHeartbeat, p.id, epoch), fmt.Sprintf("it lacks the committed records from offset %d on", d.Offset))
	}
	if read.Diverging != nil || read.Snapshot != nil {
		if err := e.handleUnnumbered(e.message(pb.MsgHeartbeat, p.id, epoch)); err != nil {
			return err
		}
	}
	if d := read.Diverging; d != nil {
		// Fetch again from the point of divergence. Raft truncates the log when the conflicting
		// batches arrive.
		p.from = min(d.Offset, e.log.EndOfEpoch(d.Epoch).Offset)
		return nil
	}
	if s := read.Snapshot; s != nil {
		m := e.message(pb.MsgSnap, p.id, epoch)
		m.Snapshot = &pb.Snapshot{
			Data:     binary.BigEndian.AppendUint64(nil, uint64(s.End)),
			Metadata: &pb.SnapshotMetadata{Index: new(uint64(s.End)), Term: new(uint64(s.Epoch)), ConfState: e.storage.confState()},
		}
		if _, ok := snapshotOf(m.Snapshot); !ok {
			return nil
		}
		if cs := m.Snapshot.Metadata.ConfState; len(cs.Voters) == 0 {
			// The Raft library needs at least one voter, so use the leader as a placeholder. The
			// real voter set is read from the snapshot file.
			cs.Voters = []uint64{raftID(p.id)}
		}
		return e.handleUnnumbered(m)
	}
	batches, err := batchesAfter(read.Records, from.Offset, from.LastEpoch)
	if err != nil || len(batches) > 0 && batches[len(batches)-1].LeaderEpoch() > epoch {
		e.failures.Note(health.QuorumDegraded, fmt.Sprintf("leader %d", p.id), "it runs Apache Kafka, and sends invalid metadata records")
		if p.logged != errAnswer {
			p.logged = errAnswer
			e.o.Logger.Error("the leader, which runs Apache Kafka, sends invalid metadata records",
				"leader", p.id, "offset", from.Offset, "error", err)
		}
		return nil
	}
	m := e.message(pb.MsgApp, p.id, epoch)
	m.LogTerm = new(uint64(from.LastEpoch))
	for _, b := range batches {
		_, voters, _ := metalog.VotersAfter(b, metalog.VoterSet{}) // batchesAfter has validated the batch.
		entry, err := raftEntry(0, b, voters)
		if err != nil {
			return err
		}
		m.Entries, p.from = append(m.Entries, entry), b.NextOffset()
	}
	p.paused = false
	return e.handleAt(m, Offsets{End: from.Offset, Commit: read.HighWatermark, Report: &Report{HighWatermark: read.HighWatermark}})
}
