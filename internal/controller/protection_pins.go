package controller

import (
	"fmt"
	"maps"
	"slices"

	"gregor/internal/config"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A topic with deletion.protection must not inherit a shorter retention from the defaults of any of
// its brokers. One such broker is enough to lose records: it may become the leader, and followers
// delete what their leader deletes. So the controller pins the current retention: it stores the
// value as a topic setting, which applies on every broker.
//
// These changes may need a pin:
//   - The protection is enabled.
//   - Replicas are added or moved.
//   - A broker registers with a changed properties file.
//   - kafka-configs --zookeeper changes a default.
//
// The pin precedes the change in the metadata log, so no broker sees the change without it.
//
// The controller learns the defaults in a broker's properties file only from the broker's
// registration. Before it removes the last registration that shows a topic's defaults, it pins all
// values that the topic inherits.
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

// cleanupsOn returns a topic's effective retention settings on each of the given brokers, without
// duplicates. The overrides map has the topic's own settings. Brokers with unknown defaults are
// skipped.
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
				fmt.Sprintf("which broker %d would ignore, because it runs Apache Kafka", id))
		}
	}
	pins, undecided := config.Pins(s.cleanupsOn(before, overrides), s.cleanupsOn(after, overrides))
	if undecided != "" {
		return nil, refuse(kerr.InvalidConfig, "Topic %s needs a %s of its own for %s=true, because the brokers have different defaults.",
			topic, undecided, config.DeletionProtectionKey)
	}
	return pins, nil
}

// beginProtection prepares a topic for deletion.protection. The overrides map has the topic's
// settings. If they enable the protection, beginProtection adds explicit retention settings to the
// map, so that no replica deletes records sooner than the others.
//
// For a new topic, candidates lists all brokers that could have received a replica. The retention
// is derived from the defaults of all of them, so that it does not depend on the random placement.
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

// pinsForReplicas is called before replicas of a topic are placed on the given brokers. If the
// topic has deletion.protection, these brokers' defaults must not shorten its retention. So the
// returned records store the current retention as topic settings. They must be written before the
// new replica assignment.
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
		// config.Pins computes the topic settings that preserve the current retention. If the
		// topic's brokers have conflicting values, it returns an error, but still picks the
		// registering broker's previous value. Ignore the error, so that the broker can start.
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

// pinsForRollback is called when a broker goes back to Apache Kafka, which lacks
// deletion.protection. Protected topics may inherit their retention from broker defaults. The
// returned records store that retention as settings of each protected topic.
//
// This happens at the first such broker. By the last one, the controller itself may run Kafka.
func (m *machine) pinsForRollback(broker int32) (records []metadata.Record) {
	if m.newPendingSettings().lacksAllDefaultsOf([]int32{broker}) {
		return nil
	}
	for topic := range m.hard.image.Topics() {
		records = append(records, topicConfigRecords(topic.Name, PinsForAnyBroker(m.hard.image, topic))...)
	}
	return records
}

// pinsForUnregistration preserves the retention of topics with deletion.protection when a broker is
// unregistered. A topic may inherit its retention from broker defaults, which the controller knows
// only from the brokers' registrations. If no other broker of the topic has registered its
// defaults, the controller would forget them. The returned records therefore store the retention as
// topic settings. They must be written before the unregistration.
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

// pinsForDefaults keeps changes of the brokers' defaults from shortening the retention of topics
// with deletion.protection. It returns records that store the current retention as settings of
// these topics. The records must precede the changes in the metadata log.
//
// Refusing the changes is not an option. They come from kafka-configs --zookeeper, which may
// already have reported success while the brokers were stopped.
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
