package node

import (
	"context"

	"gregor/internal/broker"
	"gregor/internal/broker/sequencer"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/registry/store"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// newSchemas creates the store of the schema registry, and the sequencer that orders writes to the
// schemas topic. Every broker needs both, because any broker may lead that topic or validate
// records. Both are idle until their first use.
func (n *Node) newSchemas() {
	b := &n.broker
	v := n.live.Load()
	topic := v.String("schema.registry.topic")
	find := func(id metadata.UUID) (sequencer.Partition, error) { return b.replicas.PartitionByID(id, 0) }
	b.sequencer = sequencer.New(topic, find)
	reads := n.brokerDialer().Links("schemas", n.logs.Part("broker"))
	writes := n.brokerDialer().Links("schemas", n.logs.Part("broker"))
	member := &store.Member{
		NodeID:            n.NodeID(),
		Topic:             topic,
		ReplicationFactor: v.SchemasReplicationFactor(),
		Image:             n.Image,
		Brokers: func(id int32) store.Broker {
			if id == n.NodeID() {
				return store.Local{Replicas: b.replicas, Groups: b.groups, Sequencer: b.sequencer}
			}
			return store.Remote{Reads: reads.To(id), Writes: writes.To(id)}
		},
		Allocate: func(ctx context.Context, req kmsg.Request, done func(kmsg.Response)) {
			n.plane.Forwarder().Do(ctx, broker.Caller{Principal: "User:gregor"}, req, done)
		},
		Create:        n.sendToController,
		CleanupPolicy: n.cleanupPolicy,
	}
	b.schemasLeader = store.NewLeader(member, b.sequencer, find)
	b.schemas = store.New(store.Options{
		NodeID:          n.NodeID(),
		Topic:           topic,
		Cluster:         member,
		Group:           v.String("schema.registry.group.id"),
		UnrelatedGroups: v.List("schema.registry.unrelated.groups"),
		AwaitMetadata:   n.awaitMetadata,
		Problems:        &n.problems,
		Logger:          n.logs.Part("registry"),
	})
	b.validator = n.newValidator()
	b.closeSchemas = func() {
		b.validator.Close()
		b.schemas.Close()
		reads.Close()
		writes.Close()
	}
}

func (n *Node) cleanupPolicy(topic string) ([]string, error) {
	v, err := config.Topic(n.live.Load(), n.Image().Config(metadata.TopicConfig, topic))
	if err != nil {
		return nil, err
	}
	return v.List("cleanup.policy"), nil
}

// appendSchemasAPI returns the handler of AppendSchemas, the request with which the schema registry
// writes to its topic. The request blocks, so it is served on one of the server's worker
// goroutines.
func (n *Node) appendSchemasAPI() broker.PrivateAPI {
	return broker.PrivateAPI{
		New: func() kmsg.Request { return new(sequencer.Request) },
		Serve: func(ctx context.Context, req kmsg.Request, reply func(kmsg.Response)) {
			if !n.broker.server.Server().Start(func() { reply(n.broker.sequencer.Serve(ctx, req.(*sequencer.Request))) }) {
				reply(sequencer.Stopping())
			}
		},
	}
}
