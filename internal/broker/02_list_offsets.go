package broker

import (
	"context"
	"slices"

	"gregor/internal/broker/protocol"
	"gregor/internal/replica"
	"gregor/internal/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ListOffsets: versions 1-11 (KIP-98 isolation from 2, KIP-207 and KIP-320 from 4 and 5, KIP-734 max timestamp from 7,
// KIP-405 earliest local from 8, KIP-1005 latest tiered from 9, KIP-1075 timeout from 10, KIP-1023 earliest pending
// upload from 11).
//
// No segments are in remote storage. So the timestamps of KIP-405 treat the whole log as local, and those of KIP-1005
// and KIP-1023 find no offset.
func (b *Broker) listOffsets(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.ListOffsetsRequest)
	resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
	repeated := repeatedPartitions(req)
	resp.Topics = protocol.AnswerAll(req.Topics, func(t *kmsg.ListOffsetsRequestTopic) kmsg.ListOffsetsResponseTopic {
		out := kmsg.NewListOffsetsResponseTopic()
		out.Topic = t.Topic
		out.Partitions = protocol.AnswerAll(t.Partitions, func(p *kmsg.ListOffsetsRequestTopicPartition) kmsg.ListOffsetsResponseTopicPartition {
			if _, bad := repeated[partitionKey{topic: t.Topic, partition: p.Partition}]; bad {
				return protocol.ListOffsetsError(p.Partition, kerr.InvalidRequest.Code)
			}
			return b.listOffset(req, t.Topic, p)
		})
		if repeated != nil {
			out.Partitions = withoutRepeats(out.Partitions)
		}
		return out
	})
	r.Reply(resp)
}

// debuggingReplica is the replica id with which `gregor recover` asks where the logs of a partition without a leader end. Apache Kafka
// refuses that. A follower of a leader refuses it here too.
const debuggingReplica = -2

func isLeaderless(p *replica.Partition) bool {
	leader, _ := p.Leader()
	return leader < 0
}

func (b *Broker) listOffset(req *kmsg.ListOffsetsRequest, topic string, p *kmsg.ListOffsetsRequestTopicPartition) kmsg.ListOffsetsResponseTopicPartition {
	switch {
	case !timestampKnown(p.Timestamp, req.Version):
		return protocol.ListOffsetsError(p.Partition, kerr.UnsupportedVersion.Code)
	case req.IsolationLevel < 0 || req.IsolationLevel > 1: // unknown isolation level
		return protocol.ListOffsetsError(p.Partition, kerr.UnknownServerError.Code)
	}
	part, err := b.replicas.Partition(topic, p.Partition)
	var found replica.OffsetInfo
	switch {
	case err != nil:
	case req.ReplicaID == debuggingReplica && p.Timestamp == replica.LatestTimestamp && isLeaderless(part):
		found, err = part.LocalEnd()
	default:
		isolation := replica.Isolation(req.IsolationLevel)
		if req.ReplicaID != -1 {
			isolation = replica.ReadAll
		}
		found, err = part.ListOffset(p.Timestamp, isolation, p.CurrentLeaderEpoch)
	}
	if err != nil {
		code := b.errorCode("ListOffsets", err)
		if code == kerr.OffsetNotAvailable.Code && req.Version < 5 {
			code = kerr.LeaderNotAvailable.Code
		}
		return protocol.ListOffsetsError(p.Partition, code)
	}
	out := kmsg.NewListOffsetsResponseTopicPartition()
	out.Partition, out.Offset, out.Timestamp, out.LeaderEpoch = p.Partition, found.Offset, found.Timestamp, found.LeaderEpoch
	return out
}

// withoutRepeats removes repeated partitions, so that each is answered once.
func withoutRepeats(all []kmsg.ListOffsetsResponseTopicPartition) []kmsg.ListOffsetsResponseTopicPartition {
	seen := make(map[int32]bool, len(all))
	return slices.DeleteFunc(all, func(p kmsg.ListOffsetsResponseTopicPartition) bool {
		again := seen[p.Partition]
		seen[p.Partition] = true
		return again
	})
}

// timestampKnown reports whether a version of the request supports this timestamp. Negative timestamps have special
// meanings.
func timestampKnown(timestamp int64, version int16) bool {
	since := map[int64]int16{
		replica.LatestTimestamp: 0, replica.EarliestTimestamp: 0, replica.MaxTimestamp: 7,
		replica.EarliestLocalTimestamp: 8, replica.LatestTieredTimestamp: 9, replica.EarliestPendingUpload: 11,
	}
	v, special := since[timestamp]
	return timestamp >= 0 || special && version >= v
}

// repeatedPartitions returns the partitions that a request names more than once.
func repeatedPartitions(req *kmsg.ListOffsetsRequest) map[partitionKey]struct{} {
	seen, repeated := make(map[partitionKey]struct{}), map[partitionKey]struct{}(nil)
	for i := range req.Topics {
		for j := range req.Topics[i].Partitions {
			k := partitionKey{topic: req.Topics[i].Topic, partition: req.Topics[i].Partitions[j].Partition}
			if _, ok := seen[k]; ok {
				if repeated == nil {
					repeated = make(map[partitionKey]struct{})
				}
				repeated[k] = struct{}{}
			}
			seen[k] = struct{}{}
		}
	}
	return repeated
}
