package controller

import (
	"maps"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
)

// The topic __remote_log_metadata is the only list of the segments in the remote store. Kafka
// treats it like any other topic, so one operator mistake can make all remote records unreachable.
// The functions here refuse such mistakes.

// validateTopic validates a topic's settings, combined with the defaults in the controller's own
// configuration.
//
// If that fails for a tiered topic, it tries the defaults of each of the topic's brokers, and one
// success is enough. The controller's defaults may rule out tiering although the brokers' do not.
// With ZooKeeper, for example, the controller may be a broker that compacts by default, or has no
// remote store.
func (m *machine) validateTopic(v *config.Values, name string, old, next map[string]string) error {
	// A dedicated controller need not have a remote store configured. If __remote_log_metadata
	// exists, the brokers have tiered storage, because they create that topic.
	if config.IsTiered(next) && !v.HasTiering() && !v.Roles().Broker && m.hard.image.Topic(ident.RemoteLogTopic) != nil {
		v = v.WithTiering()
	}
	err := config.ValidateTopicChange(v, old, next)
	if err == nil || !config.IsTiered(next) {
		return err
	}
	brokers := m.placeableIDs()
	if topic := m.hard.image.Topic(name); topic != nil {
		brokers = brokersOf(topic.Partitions)
	}
	brokers = slices.DeleteFunc(brokers, func(id int32) bool {
		return m.hard.image.Broker(id) == nil || m.hard.image.Broker(id).LacksStore()
	})
	for _, cleanup := range m.newPendingSettings().cleanupsOn(brokers, next) {
		effective := cleanup.Settings()
		maps.Copy(effective, next)
		if config.ValidateTopicChange(v.WithTiering(), old, effective) == nil {
			return nil
		}
	}
	return err
}

// checkRemoteLogDeletion refuses to delete __remote_log_metadata while a topic has tiered storage.
func (m *machine) checkRemoteLogDeletion(topic string) *apiError {
	if topic != ident.RemoteLogTopic {
		return nil
	}
	for name, overrides := range m.hard.image.ConfigsOf(metadata.TopicConfig) {
		if config.IsTiered(overrides) {
			return refuse(kerr.PolicyViolation,
				"%s cannot be deleted: it lists the remote segments of topic %s, which could no longer be read. "+
					"Delete the topics with tiered storage first.", topic, name)
		}
	}
	for t := range m.hard.image.Trash() {
		if config.IsTiered(t.Settings) {
			return refuse(kerr.PolicyViolation, "%s cannot be deleted: it lists the remote segments of topic %s, which is in the trash. "+
				"Remove that first with gregor trash empty.", topic, t.Name)
		}
	}
	return nil
}

// checkRemoteLogGrowth refuses more partitions for __remote_log_metadata.
func checkRemoteLogGrowth(topic string) *apiError {
	if topic != ident.RemoteLogTopic {
		return nil
	}
	return refuse(kerr.InvalidPartitions,
		"%s cannot get more partitions: their number decides where brokers look for the remote segments of a topic.", topic)
}

// checkRemoteLogConfig refuses settings under which an Apache Kafka broker would delete records of
// __remote_log_metadata. gregor's brokers keep the records regardless of these settings.
func checkRemoteLogConfig(topic string, old, next map[string]string) *apiError {
	if topic != ident.RemoteLogTopic {
		return nil
	}
	for _, keep := range [...]struct{ key, value string }{
		{"retention.ms", "-1"},
		{"retention.bytes", "-1"},
		{"cleanup.policy", "delete"},
		{config.TieredKey, "false"},
	} {
		if next[keep.key] != old[keep.key] && strings.TrimSpace(next[keep.key]) != keep.value {
			return refuse(kerr.InvalidConfig, "%s must keep %s=%s: without its records, remote segments could no longer be read.",
				topic, keep.key, keep.value)
		}
	}
	return nil
}

// isTiered reports whether the partition's topic uses tiered storage.
func (c *partitionChange) isTiered() bool {
	topic := c.image.TopicByID(c.topic)
	return topic != nil && config.IsTiered(c.image.Config(metadata.TopicConfig, topic.Name))
}
