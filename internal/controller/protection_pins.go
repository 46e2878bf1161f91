package controller

import (
	"fmt"
	"maps"
	"slices"

	"gregor/internal/config"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Any replica may come to lead, and all replicas drop what their leader drops. So no replica of a protected topic may inherit a default
// that keeps less than the topic has kept so far. Before that could happen, the controller pins the present value: it makes it a setting
// of the topic, which counts on every broker. It can happen when the protection begins, when replicas are added or moved, when a
// broker registers with another file, and when kafka-configs --zookeeper has changed a default. In each case the pins come first in the
// metadata log, so no broker sees the change without them.
//
// Only registrations say what the files have. So all inherited values are pinned before the last such registration of a topic goes.
//
// A topic whose brokers agree gets no pins, and so it still follows when their defaults are raised.

// brokersOf returns the brokers with a replica of some partitions.
func brokersOf(partitions []*metadata.Partition) (brokers []int32) {
	for _, p := range partitions {
		brokers = append(brokers, difference(p.Replicas, brokers)...)
	}
	return brokers
}

// cleanupsOn returns the different cleanups that a topic has on those of some brokers whose files are known.
func (s pendingSettings) cleanupsOn(brokers []int32, overrides map[string]string) (all []config.Cleanup) {
	for _, id := range brokers {
		if s.lacksFileOf(id) {
			continue
		}
		if c := s.inherited(id).With(overrides); !slices.Contains(all, c) {
			all = append(all, c)
		}
	}
	return all
}

func (s pendingSettings) lacksFileOf(broker int32) bool {
	b := s.image.Broker(broker)
	return b == nil || !b.HonoursProtection()
}

func (s pendingSettings) knowsNoFileOf(brokers []int32) bool {
	return len(s.cleanupsOn(brokers, nil)) == 0
}

// pins returns the settings with which the brokers in after keep all records of a topic that any in before keeps.
func (s pendingSettings) pins(topic string, overrides map[string]string, before, after []int32) (map[string]string, *apiError) {
	for _, id := range difference(after, before) {
		if b := s.image.Broker(id); b != nil && !b.HonoursProtection() {
			return nil, refuseProtected(topic, fmt.Sprintf("which broker %d would ignore, because it runs Apache Kafka or an older release", id))
		}
	}
	pins, undecided := config.Pins(s.cleanupsOn(before, overrides), s.cleanupsOn(after, overrides))
	if undecided != "" {
		return nil, refuse(kerr.InvalidConfig, "Topic %s needs a %s of its own for %s=true, because the brokers have different defaults.",
			topic, undecided, config.DeletionProtectionKey)
	}
	return pins, nil
}

// beginProtection adds the pins to the overrides of a topic if these turn the protection on. candidates are the brokers among which
// the controller has placed a new topic. They count too, so that it does not depend on chance how long the topic keeps its records.
func (m *machine) beginProtection(s pendingSettings, topic string, overrides map[string]string, partitions []*metadata.Partition, candidates []int32) *apiError {
	if !config.IsProtected(overrides) {
		return nil
	}
	if err := m.checkProtectionIsHonoured(); err != nil {
		return err
	}
	brokers := brokersOf(partitions)
	if s.knowsNoFileOf(brokers) {
		return refuse(kerr.InvalidConfig, "%s cannot be turned on for topic %s, because none of its brokers is registered. "+
			"Turn it on when one of them has started, or when the topic has other replicas.", config.DeletionProtectionKey, topic)
	}
	pins, err := s.pins(topic, overrides, slices.Concat(brokers, candidates), brokers)
	maps.Copy(overrides, pins)
	return err
}

// pinsForReplicas returns the records that must come before those which put replicas of a topic on some brokers.
func (m *machine) pinsForReplicas(topic string, brokers []int32) ([]metadata.Record, *apiError) {
	if !m.isProtected(topic) {
		return nil, nil
	}
	s := m.newPendingSettings()
	pins, err := s.pins(topic, s.of(metadata.TopicConfig, topic), brokersOf(m.hard.image.Topic(topic).Partitions), brokers)
	return topicConfigRecords(topic, pins), err
}

// pinsForRegistration returns the records that must come before a registration. A broker removes nothing until it has seen that.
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
		// A start is not refused. Where the replicas disagree, what this broker had before wins.
		before := s.cleanupsOn(slices.Concat(self, brokersOf(topic.Partitions)), overrides)
		pins, _ := config.Pins(before, []config.Cleanup{next.With(overrides)})
		if len(pins) > 0 {
			records = append(records, topicConfigRecords(topic.Name, pins)...)
			warnings = append(warnings, warning{"the file of a broker would remove records of a protected topic sooner; the topic now sets its former values itself",
				[]any{"broker", r.BrokerID, "topic", topic.Name, "settings", pins}})
		}
	}
	return records, warnings
}

// pinsForRollback pins all protected topics when a broker goes back to an older release. The last broker may register with an older controller.
func (m *machine) pinsForRollback(broker int32) (records []metadata.Record) {
	if m.newPendingSettings().knowsNoFileOf([]int32{broker}) {
		return nil
	}
	for topic := range m.hard.image.Topics() {
		records = append(records, topicConfigRecords(topic.Name, PinsForAnyBroker(m.hard.image, topic))...)
	}
	return records
}

// pinsForUnregistration returns the records that must come before a broker is unregistered.
func (m *machine) pinsForUnregistration(broker int32) (records []metadata.Record) {
	s := m.newPendingSettings()
	for _, topic := range m.sortedTopics(m.hard.replicasOn[broker]) {
		if m.isProtected(topic.Name) && s.knowsNoFileOf(difference(brokersOf(topic.Partitions), []int32{broker})) {
			records = append(records, topicConfigRecords(topic.Name, PinsForAnyBroker(m.hard.image, topic))...)
		}
	}
	return records
}

// PinsForAnyBroker returns the settings with which a protected topic keeps its records as it does in an image, whatever the defaults are.
func PinsForAnyBroker(image *metadata.Image, topic *metadata.Topic) map[string]string {
	overrides := image.Config(metadata.TopicConfig, topic.Name)
	if !config.IsProtected(overrides) {
		return nil
	}
	before := pendingSettings{image: image}.cleanupsOn(brokersOf(topic.Partitions), overrides)
	pins, _ := config.Pins(before, []config.Cleanup{config.ShortestCleanup().With(overrides)})
	return pins
}

// pinsForDefaults returns the records that must come before some that change the settings of brokers. It is too late to refuse
// those: kafka-configs --zookeeper reports success while the brokers are stopped.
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
			warnings = append(warnings, warning{"a default from kafka-configs --zookeeper would remove records of a protected topic sooner; the topic now sets its former values itself",
				[]any{"topic", topic.Name, "settings", pins}})
		}
	}
	return records, warnings
}

func topicConfigRecords(topic string, settings map[string]string) (records []metadata.Record) {
	for _, name := range sortedNames(settings) {
		records = append(records, &metadata.ConfigRecord{ResourceType: int8(metadata.TopicConfig), ResourceName: topic, Name: name, Value: new(settings[name])})
	}
	return records
}
