package config

import (
	"strconv"

	"gregor/internal/protocol/ident"
)

const (
	offsetsReplicasKey      = "offsets.topic.replication.factor"
	transactionsReplicasKey = "transaction.state.log.replication.factor"
	shareStateReplicasKey   = "share.coordinator.state.topic.replication.factor"
)

// InternalTopic describes how a broker creates the topic in which a coordinator stores its state.
type InternalTopic struct {
	PartitionsKey string // the setting with the number of partitions
	ReplicasKey   string // the setting with the replication factor
	Config        map[string]string
}

// CoordinatorTopics lists the internal topics of the coordinators.
//   - ReplicasKey is the broker setting with the topic's replication factor.
//   - The Stores field names the topic's content in messages, for example "group".
var CoordinatorTopics = []struct{ Name, ReplicasKey, Stores string }{
	{ident.OffsetsTopic, offsetsReplicasKey, "group"},
	{ident.TransactionsTopic, transactionsReplicasKey, "transaction"},
	{ident.ShareStateTopic, shareStateReplicasKey, "share group"},
}

// InternalTopics returns the internal topics by name.
func (v *Values) InternalTopics() map[string]InternalTopic {
	number := func(key string) string { return strconv.Itoa(v.Int(key)) }
	return map[string]InternalTopic{
		ident.OffsetsTopic: {"offsets.topic.num.partitions", offsetsReplicasKey, map[string]string{
			"compression.type": "producer",
			"cleanup.policy":   "compact",
			"segment.bytes":    number("offsets.topic.segment.bytes"),
		}},
		ident.TransactionsTopic: {"transaction.state.log.num.partitions", transactionsReplicasKey, map[string]string{
			"compression.type":               "uncompressed",
			"cleanup.policy":                 "compact",
			"min.insync.replicas":            number("transaction.state.log.min.isr"),
			"segment.bytes":                  number("transaction.state.log.segment.bytes"),
			"unclean.leader.election.enable": "false",
		}},
		ident.ShareStateTopic: {
			"share.coordinator.state.topic.num.partitions", shareStateReplicasKey, map[string]string{
				"compression.type":    "producer",
				"cleanup.policy":      "delete",
				"retention.ms":        "-1", // only the coordinator knows what can be deleted
				"retention.bytes":     "-1",
				"min.insync.replicas": number("share.coordinator.state.topic.min.isr"),
				"segment.bytes":       number("share.coordinator.state.topic.segment.bytes"),
			},
		},
	}
}

// SchemasReplicationFactor returns the replication factor with which the topic of the schema
// registry is created.
func (v *Values) SchemasReplicationFactor() int16 {
	if v.Has("schema.registry.topic.replication.factor") {
		return int16(v.Int("schema.registry.topic.replication.factor"))
	}
	return int16(v.Int(offsetsReplicasKey))
}
