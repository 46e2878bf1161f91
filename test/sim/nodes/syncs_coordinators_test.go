package nodes

import (
	"errors"
	"fmt"

	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file has the steps of TestSerialSyncs that concern groups and transactions.

func (w *syncWorld) commitOffsetsOf(group string) {
	w.sendToCoordinator(group, &kmsg.OffsetCommitRequest{Version: 9, Group: group, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{{
		Topic: wideTopic, Partitions: forEach(w, func(p int32) kmsg.OffsetCommitRequestTopicPartition {
			return kmsg.OffsetCommitRequestTopicPartition{Partition: p, Offset: 1, LeaderEpoch: -1}
		}),
	}}})
}

func (w *syncWorld) commitOffsets() { w.commitOffsetsOf("simple") }

func (w *syncWorld) deleteOffsets() {
	w.sendToCoordinator("simple", &kmsg.OffsetDeleteRequest{Group: "simple", Topics: []kmsg.OffsetDeleteRequestTopic{{
		Topic: wideTopic, Partitions: forEach(w, func(p int32) kmsg.OffsetDeleteRequestTopicPartition {
			return kmsg.OffsetDeleteRequestTopicPartition{Partition: p}
		}),
	}}})
}

func (w *syncWorld) manyGroups() []string {
	return forEach(w, func(i int32) string { return fmt.Sprint("group", i) })
}

func (w *syncWorld) createManyGroups() {
	for _, group := range w.manyGroups() {
		offset := kmsg.OffsetCommitRequestTopic{Topic: wideTopic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{LeaderEpoch: -1}}}
		w.sendToCoordinator("simple", &kmsg.OffsetCommitRequest{
			Version: 9, Group: group, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{offset},
		})
	}
}

func (w *syncWorld) deleteManyGroups() {
	w.sendToCoordinator("simple", &kmsg.DeleteGroupsRequest{Groups: w.manyGroups()})
}

func (w *syncWorld) joinAndLeaveClassicGroup() {
	const group = "classic"
	subscription := &kmsg.ConsumerMemberMetadata{Topics: []string{wideTopic}}
	joined := w.sendToCoordinator(group, &kmsg.JoinGroupRequest{
		Version: 3, Group: group, SessionTimeoutMillis: 30_000, RebalanceTimeoutMillis: 30_000, ProtocolType: "consumer",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}},
	}).(*kmsg.JoinGroupResponse)
	w.sendToCoordinator(group, &kmsg.SyncGroupRequest{Group: group, Generation: joined.Generation, MemberID: joined.MemberID})
	w.sendToCoordinator(group, &kmsg.HeartbeatRequest{Group: group, Generation: joined.Generation, MemberID: joined.MemberID})
	w.sendToCoordinator(group, &kmsg.LeaveGroupRequest{Group: group, MemberID: joined.MemberID})
}

func (w *syncWorld) joinNewGroups() {
	topics := []string{wideTopic}
	w.sendToCoordinator("consumer", consumerJoin("consumer", "member", topics))
	w.sendToCoordinator("streams", &kmsg.StreamsGroupHeartbeatRequest{
		Group: "streams", MemberID: "member", ProcessID: new("process"), RebalanceTimeoutMillis: 30_000,
		ActiveTasks: []kmsg.TaskIDs{}, StandbyTasks: []kmsg.TaskIDs{}, WarmupTasks: []kmsg.TaskIDs{},
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{
			Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: topics}},
		},
	})
	w.sendToCoordinator("joined", &kmsg.ShareGroupHeartbeatRequest{
		Version: 1, GroupID: "joined", MemberID: "member", SubscribedTopicNames: topics,
	})
}

const shareGroupName = "share"

func (w *syncWorld) setShareOffsets() {
	w.sendToCoordinator(shareGroupName, &kmsg.AlterShareGroupOffsetsRequest{
		GroupID: shareGroupName, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
			Topic: wideTopic, Partitions: forEach(w, func(p int32) kmsg.AlterShareGroupOffsetsRequestTopicPartition {
				return kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: p}
			}),
		}},
	})
}

// consumeShared acquires the first record of each partition, and accepts it.
func (w *syncWorld) consumeShared() {
	const accept = 1
	group, member := new(shareGroupName), new("member")
	fetch := &kmsg.ShareFetchRequest{
		Version: 1, GroupID: group, MemberID: member, MaxWaitMillis: 100, MinBytes: 1, MaxBytes: 1 << 24, MaxRecords: 1 << 20,
		Topics: []kmsg.ShareFetchRequestTopic{{
			TopicID: w.wide.id, Partitions: forEach(w, func(p int32) kmsg.ShareFetchRequestTopicPartition {
				return kmsg.ShareFetchRequestTopicPartition{Partition: p}
			}),
		}},
	}
	acquired := map[int32]bool{}
	w.await("a share consumer gets no records", func() error {
		for _, t := range w.send(fetch).(*kmsg.ShareFetchResponse).Topics {
			for _, p := range t.Partitions {
				if len(p.AcquiredRecords) > 0 {
					acquired[p.Partition] = true
				}
			}
		}
		fetch.ShareSessionEpoch++
		if len(acquired) < w.partitions {
			return errors.New("some partitions are missing")
		}
		return nil
	})
	first := []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{{AcknowledgeTypes: []int8{accept}}}
	w.send(&kmsg.ShareAcknowledgeRequest{
		Version: 1, GroupID: group, MemberID: member, ShareSessionEpoch: -1, Topics: []kmsg.ShareAcknowledgeRequestTopic{{
			TopicID: w.wide.id, Partitions: forEach(w, func(p int32) kmsg.ShareAcknowledgeRequestTopicPartition {
				return kmsg.ShareAcknowledgeRequestTopicPartition{Partition: p, AcknowledgementBatches: first}
			}),
		}},
	})
}

func (w *syncWorld) deleteShareOffsets() {
	w.sendToCoordinator(shareGroupName, &kmsg.DeleteShareGroupOffsetsRequest{
		GroupID: shareGroupName, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: wideTopic}},
	})
}

func (w *syncWorld) initProducer() {
	resp := w.sendToCoordinator(transactionalID, &kmsg.InitProducerIDRequest{
		Version: 4, TransactionalID: new(transactionalID), TransactionTimeoutMillis: milliseconds(patience),
		ProducerID: -1, ProducerEpoch: -1,
	}).(*kmsg.InitProducerIDResponse)
	w.writer = &record.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
}

// transact returns a step that writes records and offsets for all partitions in a transaction. The
// step ends when the markers are written.
func transact(commit bool) func(*syncWorld) {
	return func(w *syncWorld) {
		id, epoch := w.writer.ID, w.writer.Epoch
		w.sendToCoordinator(transactionalID, &kmsg.AddPartitionsToTxnRequest{
			Version: 3, TransactionalID: transactionalID, ProducerID: id, ProducerEpoch: epoch,
			Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: wideTopic, Partitions: w.indexes()}},
		})
		produce := w.produceRequest(-1, 1, record.BuilderOptions{Producer: w.writer, Transactional: true})
		produce.TransactionID = new(transactionalID)
		w.send(produce)
		w.writer.BaseSequence++
		w.sendToCoordinator(transactionalID, &kmsg.AddOffsetsToTxnRequest{
			Version: 3, TransactionalID: transactionalID, ProducerID: id, ProducerEpoch: epoch, Group: "simple",
		})
		w.sendToCoordinator("simple", &kmsg.TxnOffsetCommitRequest{
			Version: 3, TransactionalID: transactionalID, ProducerID: id, ProducerEpoch: epoch, Group: "simple", Generation: -1,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{
				Topic: wideTopic, Partitions: forEach(w, func(p int32) kmsg.TxnOffsetCommitRequestTopicPartition {
					return kmsg.TxnOffsetCommitRequestTopicPartition{Partition: p, Offset: 1, LeaderEpoch: -1}
				}),
			}},
		})
		w.sendToCoordinator(transactionalID, &kmsg.EndTxnRequest{
			Version: 3, TransactionalID: transactionalID, ProducerID: id, ProducerEpoch: epoch, Commit: commit,
		})
		w.await("the transaction does not end", func() error {
			describe := &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{transactionalID}}
			state := w.sendToCoordinator(transactionalID, describe).(*kmsg.DescribeTransactionsResponse).TransactionStates[0].State
			if state != "CompleteCommit" && state != "CompleteAbort" {
				return errors.New(state)
			}
			return nil
		})
	}
}
