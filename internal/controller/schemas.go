package controller

import (
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/metadata/schemausage"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
)

// The topic _schemas is the only copy of the schemas. If it is lost, records that refer to a schema
// become unreadable, and new schemas reuse old ids. So while brokers use the topic, the controller
// refuses requests that could lose its data, such as deleting it.

const cleanupPolicyKey = "cleanup.policy"

// guardSchemas returns an error if the topic stores the cluster's schemas. The last argument is a
// phrase for the error message, such as "cannot be deleted".
func (m *machine) guardSchemas(topic string, code *kerr.Error, rule string) *apiError {
	use := schemausage.Of(m.hard.image, topic)
	if use == nil {
		return nil
	}
	return refuse(code, "%s %s: %s. If they are lost, records become unreadable and ids are given again. To give them up, first %s.",
		topic, rule, use.Cause, use.WayOut)
}

func (m *machine) checkNewSchemasTopic(topic string, partitions int, overrides map[string]string) *apiError {
	const rule = "must be created with 1 partition and cleanup.policy=compact"
	switch {
	case partitions != 1:
		return m.guardSchemas(topic, kerr.InvalidPartitions, rule)
	case !isOnlyCompacted(overrides):
		return m.guardSchemas(topic, kerr.InvalidConfig, rule)
	}
	return nil
}

// checkSchemasCleanup refuses a change of the schemas topic's retention or cleanup policy, unless
// the topic has cleanup.policy=compact afterwards. Other settings may change even while the topic
// is not compacted. That state is legitimate: gregor recover creates the topic with unlimited
// retention instead of compaction.
func (m *machine) checkSchemasCleanup(topic string, old, next map[string]string) *apiError {
	changes := func(key string) bool { return old[key] != next[key] }
	if isOnlyCompacted(next) || !slices.ContainsFunc([]string{cleanupPolicyKey, "retention.ms", "retention.bytes"}, changes) {
		return nil
	}
	return m.guardSchemas(topic, kerr.InvalidConfig, "must have cleanup.policy=compact")
}

// isOnlyCompacted reports whether a topic's own settings include cleanup.policy=compact. The
// brokers' log.cleanup.policy does not count, because it could change at any time.
func isOnlyCompacted(overrides map[string]string) bool {
	return strings.TrimSpace(overrides[cleanupPolicyKey]) == "compact"
}

// keepSchemasCompacted protects the schemas topic against later changes of log.cleanup.policy. If
// the topic is compacted only because of that default, the returned records set
// cleanup.policy=compact on the topic itself.
//
// The topic name is the schema.registry.topic of a broker that is registering. That setting may be
// wrong, so an uncompacted topic is left alone.
func (m *machine) keepSchemasCompacted(e env, topic string) []metadata.Record {
	_, isSet := m.hard.image.Config(metadata.TopicConfig, topic)[cleanupPolicyKey]
	if isSet || m.hard.image.Topic(topic) == nil {
		return nil
	}
	inherited := m.newPendingSettings().cleanupsOn(brokersOf(m.hard.image.Topic(topic).Partitions), nil)
	compacted := !slices.ContainsFunc(inherited, func(c config.Cleanup) bool { return !isOnlyCompacted(c.Settings()) })
	// Brokers of Apache Kafka do not tell the controller their log.cleanup.policy. Assume that it
	// equals the controller's.
	if len(inherited) == 0 {
		compacted = slices.Equal(e.config.List("log.cleanup.policy"), []string{"compact"}) && !m.isProtected(topic)
	}
	if !compacted {
		return nil
	}
	return topicConfigRecords(topic, map[string]string{cleanupPolicyKey: "compact"})
}

// checkValidation refuses to enable schema validation on a topic for which it cannot work, such as
// a topic that the brokers write themselves. Disabling validation is always allowed.
func (m *machine) checkValidation(broker *config.Values, topic string, old, next map[string]string) *apiError {
	wanted := metadata.ValidationOf(topic, next)
	if wanted == nil {
		return nil
	}
	if isWrittenByBrokers(broker, topic, next) {
		return refuse(kerr.InvalidConfig, "Topic %s cannot have schema validation: brokers write records without a schema to it.", topic)
	}
	if !validatesMore(wanted, metadata.ValidationOf(topic, old)) {
		return nil
	}
	source, err := schemausage.ValidationSource(m.hard.image)
	if err != nil {
		return refuse(kerr.InvalidConfig, "Schema validation cannot be turned on: %v.", err)
	}
	if topic == source {
		return refuse(kerr.InvalidConfig,
			"Topic %s cannot have schema validation: it has the schemas themselves. Set it on the topics that use them.", topic)
	}
	return nil
}

func validatesMore(next, old *metadata.Validation) bool {
	isOn := func(r metadata.SubjectRule) bool { return r.Strategy != metadata.NotValidated }
	return old == nil || isOn(next.Key) && !isOn(old.Key) || isOn(next.Value) && !isOn(old.Value)
}

func isWrittenByBrokers(broker *config.Values, topic string, overrides map[string]string) bool {
	_, hasCoordinator := broker.InternalTopics()[topic]
	hasDeadLetters := config.IsTrue(overrides["errors.deadletterqueue.group.enable"])
	return hasCoordinator || hasDeadLetters || topic == ident.RemoteLogTopic
}
