package controller

import (
	"fmt"
	"maps"
	"slices"

	"gregor/internal/config"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Any replica may become the leader, and followers delete the records that their leader deletes. So
// no replica of a topic with deletion.protection may inherit a broker default that shortens its
// retention. To prevent that, the controller pins the current value: it writes the value as a
// setting of the topic, which applies on every broker.
//
// Pins may be needed when the protection is enabled, when replicas are added or moved, when a
// broker registers with a changed properties file, and when kafka-configs --zookeeper changes a
// default. In each case the pins come first in the metadata log, so no broker sees the change
// without them.
//
// The controller knows the brokers' files only from their registrations. So all inherited values
// are pinned before the last such registration among a topic's brokers is removed.
//
// A topic whose brokers all have the same defaults gets no pins, and so still benefits when the
// defaults are raised.

// brokersOf returns the brokers that have a replica of any of the partitions.
func brokersOf(partitions []*metadata.Partition) (brokers []int32) {
	for _, p := range partitions {
		brokers = append(brokers, difference(p.Replicas, brokers)...)
	}
	return brokers
}

// cleanupsOn returns the distinct retention settings that a topic with these overrides has on the
// given brokers. It skips brokers whose defaults are unknown.
func (s pendingSettings) cleanupsOn(brokers []int32, overrides map[string]string) (all []config.Cleanup) {
	for _, id := range brokers {
		if s.lacksDefaultsOf(id) {
			continue
		}
		if c := s.inherited(id).With(overrides); !slices.Contains(all, c) {
			all = append(all, c)
		}
	}
	return all
}

func (s pendingSettings) lacksDefaultsOf(broker int32) bool {
	b := s.image.Broker(broker)
	return b == nil || !b.HonoursProtection()
}

func (s pendingSettings) lacksAllDefaultsOf(brokers []int32) bool {
	return len(s.cleanupsOn(brokers, nil)) == 0
}

// pins returns the topic settings that preserve a topic's retention when its replicas move. The
// before and after arguments list the old and the new brokers. With these settings, every new
// broker keeps records at least as long as any old broker.
func (s pendingSettings) pins(topic string, overrides map[string]string, before, after []int32) (map[string]string, *apiError) {
	for _, id := range difference(after, before) {
		if b := s.image.Broker(id); b != nil && !b.HonoursProtection() {
			return nil, refuseProtected(topic,
				fmt.Sprintf("which broker %d would ignore, because it runs Apache Kafka or an older release", id))
		}
	}
	pins, undecided := config.Pins(s.cleanupsOn(before, overrides), s.cleanupsOn(after, overrides))
	if undecided != "" {
		return nil, refuse(kerr.InvalidConfig, "Topic %s needs a %s of its own for %s=true, because the brokers have different defaults.",
			topic, undecided, config.DeletionProtectionKey)
	}
	return pins, nil
}

// beginProtection prepares a topic whose settings, given as overrides, enable deletion.protection.
// It adds explicit retention settings to overrides, so that no replica deletes records sooner than
// the others. It does nothing for other topics.
//
// For a new topic, candidates lists all brokers that could have received a replica. Their defaults
// count too, so that the retention does not depend on the random placement.
func (m *machine) beginProtection(
	s pendingSettings, topic string, overrides map[string]string, partitions []*metadata.Partition, candidates []int32,
) *apiError {
	if !config.IsProtected(overrides) {
		return nil
	}
	if err := m.checkProtectionIsHonoured(); err != nil {
		return err
	}
	brokers := brokersOf(partitions)
	if s.lacksAllDefaultsOf(brokers) {
		return refuse(kerr.InvalidConfig, "%s cannot be turned on for topic %s, because none of its brokers is registered. "+
			"Turn it on when one of them has started, or when the topic has other replicas.", config.DeletionProtectionKey, topic)
	}
	pins, err := s.pins(topic, overrides, slices.Concat(brokers, candidates), brokers)
	maps.Copy(overrides, pins)
	return err
}

// pinsForReplicas returns records that write the current retention into the settings of a topic
// with deletion.protection, so that the defaults of the given brokers cannot shorten it. They must
// precede the records that place replicas on these brokers.
func (m *machine) pinsForReplicas(topic string, brokers []int32) ([]metadata.Record, *apiError) {
	if !m.isProtected(topic) {
		return nil, nil
	}
	s := m.newPendingSettings()
	pins, err := s.pins(topic, s.of(metadata.TopicConfig, topic), brokersOf(m.hard.image.Topic(topic).Partitions), brokers)
	return topicConfigRecords(topic, pins), err
}

// pinsForRegistration handles a broker that registers with shorter retention defaults. It returns
// records that write the current retention into the settings of topics with deletion.protection.
// These records must precede the registration, because a broker starts deleting data once it has
// seen its registration.
func (m *machine) pinsForRegistration(r *metadata.RegisterBrokerRecord) (records []metadata.Record, warnings []warning) {
	b := metadata.Broker{Features: map[string]metadata.VersionRange{}}
	for _, f := range r.Features {
		b.Features[f.Name] = metadata.VersionRange{Max: f.MaxSupportedVersion}
	}
	if !b.HonoursProtection() {
		return m.pinsForRollback(r.BrokerID), nil
	}
	s := m.newPendingSettings()
	self := []int32{r.BrokerID}
	next := s.inheritedWith(r.BrokerID, metadata.AnnouncedSettings(b.Features))
	if slices.Contains(s.cleanupsOn(self, nil), next) {
		return nil, nil
	}
	for _, topic := range m.sortedTopics(m.hard.replicasOn[r.BrokerID]) {
		overrides := s.of(metadata.TopicConfig, topic.Name)
		if !config.IsProtected(overrides) {
			continue
		}
		// Ignore a conflict between the replicas' retention settings, because it must not keep the
		// broker from starting. In a conflict, this broker's previous value wins.
		before := s.cleanupsOn(slices.Concat(self, brokersOf(topic.Partitions)), overrides)
		pins, _ := config.Pins(before, []config.Cleanup{next.With(overrides)})
		if len(pins) > 0 {
			records = append(records, topicConfigRecords(topic.Name, pins)...)
			warnings = append(warnings, warning{
				"the file of a broker would remove records of a protected topic sooner; the topic now sets its former values itself",
				[]any{"broker", r.BrokerID, "topic", topic.Name, "settings", pins},
			})
		}
	}
	return records, warnings
}

// pinsForRollback returns the records that copy the inherited retention into the settings of all
// protected topics. It is used when a broker is downgraded to a release without
// deletion.protection. The copy cannot wait until the last broker is downgraded, because by then
// the controller may be downgraded too.
func (m *machine) pinsForRollback(broker int32) (records []metadata.Record) {
	if m.newPendingSettings().lacksAllDefaultsOf([]int32{broker}) {
		return nil
	}
	for topic := range m.hard.image.Topics() {
		records = append(records, topicConfigRecords(topic.Name, PinsForAnyBroker(m.hard.image, topic))...)
	}
	return records
}

// pinsForUnregistration handles topics with deletion.protection whose inherited retention is known
// only from this broker's registration. It returns records that write that retention into the
// topics' own settings. They must precede the unregistration.
func (m *machine) pinsForUnregistration(broker int32) (records []metadata.Record) {
	s := m.newPendingSettings()
	for _, topic := range m.sortedTopics(m.hard.replicasOn[broker]) {
		if m.isProtected(topic.Name) && s.lacksAllDefaultsOf(difference(brokersOf(topic.Partitions), []int32{broker})) {
			records = append(records, topicConfigRecords(topic.Name, PinsForAnyBroker(m.hard.image, topic))...)
		}
	}
	return records
}

// PinsForAnyBroker returns the topic settings that preserve the current retention of a protected
// topic, regardless of any broker's defaults.
func PinsForAnyBroker(image *metadata.Image, topic *metadata.Topic) map[string]string {
	overrides := image.Config(metadata.TopicConfig, topic.Name)
	if !config.IsProtected(overrides) {
		return nil
	}
	before := pendingSettings{image: image}.cleanupsOn(brokersOf(topic.Partitions), overrides)
	pins, _ := config.Pins(before, []config.Cleanup{config.ShortestCleanup().With(overrides)})
	return pins
}

// pinsForDefaults handles changes of the brokers' defaults. It returns records that write the
// current retention into the settings of topics with deletion.protection. These records must
// precede the changes in the log. The changes cannot be refused, because kafka-configs --zookeeper
// may have reported success while the brokers were stopped.
func (m *machine) pinsForDefaults(changes []metadata.Record) (records []metadata.Record, warnings []warning) {
	before := m.newPendingSettings()
	after := m.newPendingSettings()
	for _, r := range changes {
		if r, ok := r.(*metadata.ConfigRecord); ok && metadata.ConfigKind(r.ResourceType) == metadata.BrokerConfig {
			after.acceptRecord(r)
		}
	}
	if len(after.accepted) == 0 {
		return nil, nil
	}
	for topic := range m.hard.image.Topics() {
		overrides := before.of(metadata.TopicConfig, topic.Name)
		if !config.IsProtected(overrides) {
			continue
		}
		brokers := brokersOf(topic.Partitions)
		pins, _ := config.Pins(before.cleanupsOn(brokers, overrides), after.cleanupsOn(brokers, overrides))
		if len(pins) > 0 {
			records = append(records, topicConfigRecords(topic.Name, pins)...)
			warnings = append(warnings, warning{
				"a default from kafka-configs --zookeeper would remove records of a protected topic sooner; the topic now sets its former values itself",
				[]any{"topic", topic.Name, "settings", pins},
			})
		}
	}
	return records, warnings
}

func topicConfigRecords(topic string, settings map[string]string) (records []metadata.Record) {
	for _, name := range sortedNames(settings) {
		records = append(records, &metadata.ConfigRecord{
			ResourceType: int8(metadata.TopicConfig),
			ResourceName: topic,
			Name:         name,
			Value:        new(settings[name]),
		})
	}
	return records
}
