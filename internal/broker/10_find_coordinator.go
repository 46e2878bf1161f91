package broker

import (
	"context"
	"fmt"

	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/base/words"
	"gregor/internal/broker/response"
	"gregor/internal/coordinator"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/metadata"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// FindCoordinator: versions 0-6. Version 1 adds coordinator types (KIP-98), version 4 several keys
// (KIP-699), and version 6 share groups (KIP-932).
//
// A coordinator is the leader of a partition of an internal topic:
//   - __consumer_offsets, for a group.
//   - __transaction_state, for a transactional id.
//   - __share_group_state, for a share partition. Its key is "GROUP:TOPIC_ID:PARTITION".
//
// If the topic does not exist, the broker creates it before it responds. Apache Kafka instead
// answers COORDINATOR_NOT_AVAILABLE, and the client must retry.
func (b *Broker) findCoordinator(ctx context.Context, r *server.Request) {
	req := r.Body.(*kmsg.FindCoordinatorRequest)
	topic := coordinatorTopics[req.CoordinatorType]
	if topic.name == "" || b.image().Topic(topic.name) != nil {
		r.Reply(b.coordinators(r, req))
		return
	}
	b.autoCreate(ctx, b.caller(r), b.brokerCaller(r), []string{topic.name}, func(failed map[string]int16) {
		if err := kerr.ErrorForCode(failed[topic.name]); err != nil && err != kerr.LeaderNotAvailable {
			b.failures.Note(health.InternalTopicMissing, topic.name, err.Error()+" Its settings: "+topic.settings)
			// rate-limited, because clients keep retrying
			if times, ok := b.server.MayLog(logging.Source{}, "topics of coordinators", topic.name); ok {
				b.log.Error("cannot create the coordinator's topic: check its settings",
					"topic", topic.name, "error", err.Error(), "settings", topic.settings, "times", times)
			}
		}
		r.Reply(b.coordinators(r, req))
	})
}

// coordinatorTopics are the internal topics in which coordinators store their state, by kind of
// coordinator.
var coordinatorTopics = map[int8]struct{ name, settings string }{
	response.GroupCoordinator: {
		ident.OffsetsTopic, "offsets.topic.replication.factor, offsets.topic.num.partitions, offsets.topic.segment.bytes",
	},
	response.TxnCoordinator: {ident.TransactionsTopic, "transaction.state.log.replication.factor, transaction.state.log.min.isr, " +
		"transaction.state.log.num.partitions, transaction.state.log.segment.bytes"},
	response.ShareCoordinator: {
		ident.ShareStateTopic, "share.coordinator.state.topic.replication.factor, share.coordinator.state.topic.min.isr",
	},
}

// coordinators builds the FindCoordinator response from the current metadata.
func (b *Broker) coordinators(r *server.Request, req *kmsg.FindCoordinatorRequest) *kmsg.FindCoordinatorResponse {
	resp := kmsg.NewPtrFindCoordinatorResponse()
	if r.Version >= 4 {
		for _, key := range req.CoordinatorKeys {
			resp.Coordinators = append(resp.Coordinators, b.coordinator(r, req.CoordinatorType, key))
		}
		return resp
	}
	c := b.coordinator(r, req.CoordinatorType, req.CoordinatorKey)
	resp.ErrorCode, resp.NodeID, resp.Host, resp.Port = c.ErrorCode, c.NodeID, c.Host, c.Port
	resp.ErrorMessage = c.ErrorMessage
	if c.ErrorCode == 0 {
		resp.ErrorMessage = kmsg.StringPtr("NONE") // Kafka sends this text on success
	}
	return resp
}

func (b *Broker) coordinator(r *server.Request, kind int8, key string) kmsg.FindCoordinatorResponseCoordinator {
	c := kmsg.NewFindCoordinatorResponseCoordinator()
	c.Key, c.NodeID, c.Port, c.ErrorMessage = key, -1, -1, kmsg.StringPtr("")
	fail := func(err *kerr.Error, message string) kmsg.FindCoordinatorResponseCoordinator {
		c.ErrorCode, c.ErrorMessage = err.Code, &message
		return c
	}
	topicName := coordinatorTopics[kind].name
	switch kind {
	case response.GroupCoordinator, response.TxnCoordinator:
	case response.ShareCoordinator:
		if _, ok := sharestate.ParseKey(key); !ok || r.Version < 6 {
			return fail(kerr.InvalidRequest, "a share coordinator needs version 6, and a key of the form group:topic id:partition")
		}
	default:
		return fail(kerr.InvalidRequest, "unknown kind of coordinator")
	}
	image := b.image()
	topic := image.Topic(topicName)
	if topic == nil {
		return fail(kerr.CoordinatorNotAvailable, b.whyMissing(image, topicName))
	}
	index := coordinator.PartitionOf(key, int32(len(topic.Partitions)))
	leader := topic.Partitions[index].Leader
	isRunning := func(id int32) bool { return image.Broker(id) != nil && !image.Broker(id).Fenced }
	if !isRunning(leader) {
		return fail(kerr.CoordinatorNotAvailable, words.NoLeader(topicName, index, topic.Partitions[index].Replicas, isRunning))
	}
	e, ok := image.Broker(leader).Endpoint(r.Conn.Listener())
	if !ok {
		return fail(kerr.CoordinatorNotAvailable, "the coordinator has no listener "+r.Conn.Listener())
	}
	c.NodeID, c.Host, c.Port = leader, e.Host, int32(e.Port)
	return c
}

// whyMissing returns a message that explains why the internal topic of a coordinator does not
// exist. The usual cause is that too few brokers are running.
func (b *Broker) whyMissing(image *metadata.Image, topic string) string {
	v := b.config.Load()
	setting := v.InternalTopics()[topic].ReplicasKey
	running := 0
	for broker := range image.Brokers() {
		if !broker.Fenced {
			running++
		}
	}
	if running >= v.Int(setting) {
		return fmt.Sprintf("The topic %s does not exist yet. If that lasts, run gregor doctor, or see the log of broker %d.",
			topic, b.nodeID)
	}
	count := fmt.Sprintf("%d brokers run", running)
	if running == 1 {
		count = "1 broker runs"
	}
	return fmt.Sprintf("%s, and the topic %s needs %d. Start more brokers, or lower %s.", count, topic, v.Int(setting), setting)
}
