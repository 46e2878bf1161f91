package broker

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"time"

	"gregor/internal/broker/response"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/lag"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ListOffsets: versions 0-11 (KIP-98 isolation from 2, KIP-207 and KIP-320 from 4 and 5, KIP-734
// max timestamp from 7, KIP-405 earliest local from 8, KIP-1005 latest tiered from 9, KIP-1075
// timeout from 10, KIP-1023 earliest pending upload from 11).
//
// The remote store is needed only to search for a timestamp that may lie in remote segments. Such
// searches run on the workers of searchQueue. A partition whose search does not finish in time gets
// REQUEST_TIMED_OUT, and the other partitions keep their results.
//
// Deviation: if the remote store fails, or too many requests wait for it, the error is
// KAFKA_STORAGE_ERROR, which clients retry. Kafka answers UNKNOWN_SERVER_ERROR.
func (b *Broker) listOffsets(ctx context.Context, r *server.Request) {
	req := r.Body.(*kmsg.ListOffsetsRequest)
	if r.Version == 0 {
		r.Reply(b.listSegmentOffsets(req))
		return
	}
	if lag.IsAsked(&req.UnknownTags) {
		b.listLags(r, req)
		return
	}
	resp, searches := b.listLocalOffsets(req)
	if len(searches) == 0 {
		r.Reply(resp)
		return
	}
	// Release the request's share of queued.max.request.bytes, so that a hung remote store cannot
	// starve producers of memory.
	r.Park()
	ctx, cancel := context.WithTimeout(ctx, b.remoteSearchTimeout(req))
	r.OnEnd(cancel, cancel)
	b.searches.run(ctx, searches, func() {
		cancel()
		r.Reply(resp)
	})
}

// listLocalOffsets answers the partitions that do not need the remote store. For the other
// partitions it returns searches, which complete the response.
func (b *Broker) listLocalOffsets(req *kmsg.ListOffsetsRequest) (*kmsg.ListOffsetsResponse, []remoteSearch) {
	var searches []remoteSearch
	repeated := repeatedPartitions(req)
	resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
	resp.Topics = response.AnswerAll(req.Topics, func(topic *kmsg.ListOffsetsRequestTopic) kmsg.ListOffsetsResponseTopic {
		answers := make([]offsetAnswer, 0, len(topic.Partitions)) // never reallocated, so searches can point into it
		var refused map[int32]bool
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			if repeated[ident.TopicPartition{Topic: topic.Topic, Partition: p.Partition}] {
				if refused == nil {
					refused = make(map[int32]bool)
				}
				if !refused[p.Partition] { // a repeated partition appears once in the response
					answers = append(answers, response.ListOffsetsError(p.Partition, kerr.InvalidRequest.Code))
				}
				refused[p.Partition] = true
				continue
			}
			answer, search := b.listOffset(req, topic.Topic, p)
			answers = append(answers, answer)
			if search != nil {
				searches = append(searches, remoteSearch{find: search, answer: &answers[len(answers)-1]})
			}
		}
		return kmsg.ListOffsetsResponseTopic{Topic: topic.Topic, Partitions: answers}
	})
	return resp, searches
}

// offsetAnswer is the entry for one partition in a ListOffsets response.
type offsetAnswer = kmsg.ListOffsetsResponseTopicPartition

func isLeaderless(p *replica.Partition) bool {
	leader, _ := p.Leader()
	return leader < 0
}

// addRecoveryTags adds the tagged fields that `gregor recover` reads:
//   - A replica of a leaderless partition reports which records it knows to be committed.
//   - A leader that had to consult the remote store before accepting writes reports the offset at
//     which its new records begin; see [log.Continuation].
func addRecoveryTags(answer *offsetAnswer, p *replica.Partition) {
	if l := p.Log(); l != nil && isLeaderless(p) {
		answer.UnknownTags.Set(log.HighWatermarkTag, binary.BigEndian.AppendUint64(nil, uint64(l.HighWatermark())))
		answer.UnknownTags.Set(log.CleanSinceTag, binary.BigEndian.AppendUint32(nil, uint32(p.CleanSince())))
	}
	if c := p.Continuation(); c != nil {
		text, _ := json.Marshal(c) // a struct of numbers cannot fail to encode
		answer.UnknownTags.Set(log.ContinuationTag, text)
	}
}

// listOffset looks up the offset for one partition. If that needs the remote store, it returns a
// search for the caller to run. The answer is then preset to REQUEST_TIMED_OUT, which stays if the
// search does not finish.
func (b *Broker) listOffset(
	req *kmsg.ListOffsetsRequest, topic string, p *kmsg.ListOffsetsRequestTopicPartition,
) (answer offsetAnswer, search func(context.Context) offsetAnswer) {
	switch {
	case !timestampKnown(p.Timestamp, req.Version):
		return response.ListOffsetsError(p.Partition, kerr.UnsupportedVersion.Code), nil
	case req.IsolationLevel < 0 || req.IsolationLevel > 1: // unknown isolation level
		return response.ListOffsetsError(p.Partition, kerr.UnknownServerError.Code), nil
	}
	isolation := replica.Isolation(req.IsolationLevel)
	if req.ReplicaID != -1 {
		isolation = replica.ReadAll
	}
	part, err := b.replicas.Partition(topic, p.Partition)
	var found replica.OffsetInfo
	switch {
	case err != nil:
	case req.ReplicaID == request.DebuggingReplica && p.Timestamp == request.Latest && isLeaderless(part):
		found, err = part.LocalEnd()
	case req.ReplicaID == request.DebuggingReplica && p.Timestamp == request.LatestTiered && isLeaderless(part):
		found, err = part.NewestCopy()
	default:
		found, err = part.ListOffset(p.Timestamp, isolation, p.CurrentLeaderEpoch)
	}
	if !errors.Is(err, replica.ErrNeedsTier) {
		answer = b.offsetAnswerOf(req.Version, p.Partition, found, err)
		if err == nil && req.ReplicaID == request.DebuggingReplica {
			addRecoveryTags(&answer, part)
		}
		return answer, nil
	}
	timedOut := response.ListOffsetsError(p.Partition, kerr.RequestTimedOut.Code)
	return timedOut, func(ctx context.Context) offsetAnswer {
		found, err := part.ListOffsetWaiting(ctx, p.Timestamp, isolation, p.CurrentLeaderEpoch)
		if ctx.Err() != nil {
			return timedOut
		}
		return b.offsetAnswerOf(req.Version, p.Partition, found, err)
	}
}

func (b *Broker) offsetAnswerOf(version int16, partition int32, found replica.OffsetInfo, err error) offsetAnswer {
	if err != nil {
		code := b.errorCode("ListOffsets", err)
		if code == kerr.OffsetNotAvailable.Code && version < 5 {
			code = kerr.LeaderNotAvailable.Code
		}
		return response.ListOffsetsError(partition, code)
	}
	answer := kmsg.NewListOffsetsResponseTopicPartition()
	answer.Partition = partition
	answer.Offset = found.Offset
	answer.Timestamp = found.Timestamp
	answer.LeaderEpoch = found.LeaderEpoch
	return answer
}

// remoteSearchTimeout returns how long a request may wait for the remote store.
func (b *Broker) remoteSearchTimeout(req *kmsg.ListOffsetsRequest) time.Duration {
	if req.Version >= 10 && req.TimeoutMillis > 0 {
		return time.Duration(req.TimeoutMillis) * time.Millisecond
	}
	return b.config.Load().Millis("remote.list.offsets.request.timeout.ms")
}

// timestampKnown reports whether a version of the request supports this timestamp. Negative
// timestamps have special meanings.
func timestampKnown(timestamp int64, version int16) bool {
	switch timestamp {
	case request.Latest, request.Earliest:
		return true
	case request.MaxTimestamp:
		return version >= 7
	case request.EarliestLocal:
		return version >= 8
	case request.LatestTiered:
		return version >= 9
	case request.EarliestPendingUpload:
		return version >= 11
	}
	return timestamp >= 0
}

// repeatedPartitions returns a map that is true for each partition that appears in req more than
// once.
func repeatedPartitions(req *kmsg.ListOffsetsRequest) map[ident.TopicPartition]bool {
	repeated := make(map[ident.TopicPartition]bool)
	for i := range req.Topics {
		for j := range req.Topics[i].Partitions {
			key := ident.TopicPartition{Topic: req.Topics[i].Topic, Partition: req.Topics[i].Partitions[j].Partition}
			_, seen := repeated[key]
			repeated[key] = seen
		}
	}
	return repeated
}
