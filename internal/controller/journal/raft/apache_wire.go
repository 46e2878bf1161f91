package raft

import (
	"errors"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// apacheRequest contains the fields that Vote, BeginQuorumEpoch, EndQuorumEpoch and Fetch requests
// have in common.
type apacheRequest struct {
	from, epoch int32
	// fromDirectory and toDirectory are zero if the request does not carry them.
	fromDirectory, toDirectory journal.DirectoryID
}

// parseApacheRequest extracts the common fields of a request. It returns an error unless the
// request is about the metadata log and addressed to this node.
func parseApacheRequest(o *Options, req kmsg.Request) (apacheRequest, *kerr.Error) {
	q, to := apacheRequest{from: -1}, int32(-1)
	var cluster *string
	switch r := req.(type) {
	case *kmsg.VoteRequest:
		cluster, to = r.ClusterID, r.VoterID
		if len(r.Topics) == 1 && r.Topics[0].Topic == ident.MetadataTopic && len(r.Topics[0].Partitions) == 1 {
			p := r.Topics[0].Partitions[0]
			q = apacheRequest{p.CandidateID, p.CandidateEpoch, p.CandidateDirectoryID, p.VoterDirectoryID}
			if p.LastOffset < 0 || p.LastOffsetEpoch < 0 || p.LastOffsetEpoch > q.epoch || p.LastOffsetEpoch == q.epoch && !p.PreVote {
				return q, kerr.InvalidRequest
			}
		}
	case *kmsg.BeginQuorumEpochRequest:
		cluster, to = r.ClusterID, r.VoterID
		if len(r.Topics) == 1 && r.Topics[0].Topic == ident.MetadataTopic && len(r.Topics[0].Partitions) == 1 {
			p := r.Topics[0].Partitions[0]
			q = apacheRequest{from: p.LeaderID, epoch: p.LeaderEpoch, toDirectory: p.VoterDirectoryID}
		}
	case *kmsg.EndQuorumEpochRequest:
		cluster = r.ClusterID
		if len(r.Topics) == 1 && r.Topics[0].Topic == ident.MetadataTopic && len(r.Topics[0].Partitions) == 1 {
			p := r.Topics[0].Partitions[0]
			q = apacheRequest{from: p.LeaderID, epoch: p.LeaderEpoch}
		}
	case *kmsg.FetchRequest:
		cluster = r.ClusterID
		if len(r.Topics) == 1 && r.Topics[0].TopicID == topicID && len(r.Topics[0].Partitions) == 1 {
			p := r.Topics[0].Partitions[0]
			q = apacheRequest{from: max(r.ReplicaID, r.ReplicaState.ID), epoch: p.CurrentLeaderEpoch, fromDirectory: p.ReplicaDirectoryID}
			if p.FetchOffset < 0 || p.LastFetchedEpoch < 0 {
				return q, kerr.InvalidRequest
			}
		}
	}
	switch {
	case cluster != nil && *cluster != o.ClusterID:
		return q, kerr.InconsistentClusterID
	case q.from < 0 || q.from == o.NodeID || q.epoch < 0 || q.epoch >= metalog.MaxEpoch:
		return q, kerr.InvalidRequest
	case to >= 0 && to != o.NodeID || q.toDirectory != (journal.DirectoryID{}) && q.toDirectory != o.DirectoryID:
		return q, kerr.InvalidVoterKey
	}
	return q, nil
}

// refusal returns a response to req with a top-level error. Apache Kafka retries the request after
// BrokerNotAvailable, and logs other errors.
func refusal(req kmsg.Request, err *kerr.Error) kmsg.Response {
	resp := req.ResponseKind()
	switch r := resp.(type) {
	case *kmsg.VoteResponse:
		r.ErrorCode = err.Code
	case *kmsg.BeginQuorumEpochResponse:
		r.ErrorCode = err.Code
	case *kmsg.EndQuorumEpochResponse:
		r.ErrorCode = err.Code
	case *kmsg.FetchResponse:
		r.ErrorCode = err.Code
	}
	return resp
}

// apacheResponse represents a response to Vote, BeginQuorumEpoch, EndQuorumEpoch or Fetch.
type apacheResponse struct {
	err           error
	epoch, leader int32           // epoch and leader are -1 if the response lacks them.
	granted       bool            // granted is the result of a Vote.
	read          journal.LogRead // the result, if the request was a Fetch
}

// isUnexpected reports whether the other voter has refused the request with an error code that is
// not normal during an election.
func (a apacheResponse) isUnexpected() bool {
	switch a.err {
	case kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch, kerr.NotLeaderForPartition, kerr.BrokerNotAvailable:
		return false
	}
	_, refused := errors.AsType[*kerr.Error](a.err)
	return refused
}

// parseApacheResponse converts the result of a request. A failed request or an invalid response
// yields an apacheResponse with err set.
func parseApacheResponse(resp kmsg.Response, err error) apacheResponse {
	none := apacheResponse{err: err, epoch: -1, leader: -1}
	if err != nil {
		return none
	}
	a, whole := none, int16(0)
	switch r := resp.(type) {
	case *kmsg.VoteResponse:
		whole = r.ErrorCode
		if len(r.Topics) == 1 && len(r.Topics[0].Partitions) == 1 {
			p := r.Topics[0].Partitions[0]
			a = apacheResponse{err: kerr.ErrorForCode(p.ErrorCode), epoch: p.LeaderEpoch, leader: p.LeaderID, granted: p.VoteGranted}
		}
	case *kmsg.BeginQuorumEpochResponse:
		whole = r.ErrorCode
		if len(r.Topics) == 1 && len(r.Topics[0].Partitions) == 1 {
			p := r.Topics[0].Partitions[0]
			a = apacheResponse{err: kerr.ErrorForCode(p.ErrorCode), epoch: p.LeaderEpoch, leader: p.LeaderID}
		}
	case *kmsg.FetchResponse:
		whole = r.ErrorCode
		if len(r.Topics) == 1 && len(r.Topics[0].Partitions) == 1 {
			p := r.Topics[0].Partitions[0]
			a = apacheResponse{err: kerr.ErrorForCode(p.ErrorCode), epoch: p.CurrentLeader.LeaderEpoch, leader: p.CurrentLeader.LeaderID}
			a.read = journal.LogRead{Records: p.RecordBatches, HighWatermark: p.HighWatermark}
			if d := p.DivergingEpoch; d.EndOffset >= 0 {
				a.read.Diverging = &journal.EpochEnd{Epoch: d.Epoch, Offset: d.EndOffset}
			} else if s := p.SnapshotID; s.EndOffset >= 0 {
				a.read.Snapshot = &journal.SnapshotID{End: s.EndOffset, Epoch: s.Epoch}
			}
		}
	}
	if whole != 0 || a.epoch < 0 || a.epoch > metalog.MaxEpoch {
		none.err = answerError(whole)
		return none
	}
	return a
}

// responseTo converts a to the response type that belongs to req.
func (a apacheResponse) responseTo(req kmsg.Request) kmsg.Response {
	var code int16
	if err, ok := errors.AsType[*kerr.Error](a.err); ok {
		code = err.Code
	}
	resp := req.ResponseKind()
	switch r := resp.(type) {
	case *kmsg.VoteResponse:
		p := kmsg.VoteResponseTopicPartition{ErrorCode: code, LeaderID: a.leader, LeaderEpoch: a.epoch, VoteGranted: a.granted}
		r.Topics = []kmsg.VoteResponseTopic{{Topic: ident.MetadataTopic, Partitions: []kmsg.VoteResponseTopicPartition{p}}}
	case *kmsg.BeginQuorumEpochResponse:
		p := kmsg.BeginQuorumEpochResponseTopicPartition{ErrorCode: code, LeaderID: a.leader, LeaderEpoch: a.epoch}
		r.Topics = []kmsg.BeginQuorumEpochResponseTopic{
			{Topic: ident.MetadataTopic, Partitions: []kmsg.BeginQuorumEpochResponseTopicPartition{p}},
		}
	case *kmsg.EndQuorumEpochResponse:
		p := kmsg.EndQuorumEpochResponseTopicPartition{ErrorCode: code, LeaderID: a.leader, LeaderEpoch: a.epoch}
		r.Topics = []kmsg.EndQuorumEpochResponseTopic{
			{Topic: ident.MetadataTopic, Partitions: []kmsg.EndQuorumEpochResponseTopicPartition{p}},
		}
	case *kmsg.FetchResponse:
		p := kmsg.NewFetchResponseTopicPartition()
		p.ErrorCode, p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = code, a.leader, a.epoch
		p.HighWatermark, p.LogStartOffset, p.RecordBatches = a.read.HighWatermark, a.read.StartOffset, a.read.Records
		if p.RecordBatches == nil {
			p.RecordBatches = []byte{} // Apache Kafka fails to parse null records.
		}
		if d := a.read.Diverging; d != nil {
			p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset = d.Epoch, d.Offset
		}
		if s := a.read.Snapshot; s != nil {
			p.SnapshotID.Epoch, p.SnapshotID.EndOffset = s.Epoch, s.End
		}
		r.Topics = []kmsg.FetchResponseTopic{
			{Topic: ident.MetadataTopic, TopicID: topicID, Partitions: []kmsg.FetchResponseTopicPartition{p}},
		}
	}
	return resp
}
