package controller

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"gregor/internal/config"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
)

// No request may remove records from a topic with deletion.protection=true, or shorten its
// retention.
//
// If a topic does not set its own retention, each replica uses its broker's default. The controller
// cannot read the brokers' properties files, so brokers send their retention defaults when they
// register. The controller then checks a config change once for each broker that has a replica of
// the topic.

// refuseProtected returns the error for a request that deletion.protection forbids. reason is a
// clause such as "so it cannot be deleted".
func refuseProtected(topic, reason string) *apiError {
	return refuse(kerr.PolicyViolation, "%s", config.ProtectionRefusal(topic, reason))
}

func (m *machine) isProtected(topic string) bool {
	return config.IsProtected(m.hard.image.Config(metadata.TopicConfig, topic))
}

// checkProtectionIsHonoured refuses to enable deletion.protection while any registered node would
// ignore it. Any broker may come to lead the topic, and any controller may become active.
func (m *machine) checkProtectionIsHonoured() *apiError {
	const text = "%s cannot be turned on: %s %d runs Apache Kafka, and would ignore it. Migrate that node, or unregister it if it is gone."
	for b := range m.hard.image.Brokers() {
		if !b.HonoursProtection() {
			return refuse(kerr.InvalidConfig, text, config.DeletionProtectionKey, "broker", b.ID)
		}
	}
	for c := range m.hard.image.Controllers() {
		if c.Features[metadata.ProtectionFeature].Max == 0 {
			return refuse(kerr.InvalidConfig, text, config.DeletionProtectionKey, "controller", c.ID)
		}
	}
	return nil
}

// pendingSettings overlays the image with the config changes that have been accepted so far in one
// request. The request's next resource is checked against this combined view.
//
// Two changes can be harmless alone, and shorten a retention together. For example, one removes a
// topic's retention.ms that equals the broker default, and the other lowers that default.
type pendingSettings struct {
	image    *metadata.Image
	accepted map[metadata.ConfigResource]map[string]string
	// leftProducerIDs is set once the request has raised the next producer id.
	leftProducerIDs *bool
}

func (m *machine) newPendingSettings() pendingSettings {
	return pendingSettings{image: m.hard.image, accepted: map[metadata.ConfigResource]map[string]string{}, leftProducerIDs: new(bool)}
}

func (s pendingSettings) of(kind metadata.ConfigKind, name string) map[string]string {
	if next, isChanged := s.accepted[metadata.ConfigResource{Kind: kind, Name: name}]; isChanged {
		return next
	}
	return s.image.Config(kind, name)
}

func (s pendingSettings) acceptRecord(r *metadata.ConfigRecord) {
	resource := metadata.ConfigResource{Kind: metadata.ConfigKind(r.ResourceType), Name: r.ResourceName}
	if s.accepted[resource] == nil {
		s.accepted[resource] = map[string]string{}
		maps.Copy(s.accepted[resource], s.image.Config(resource.Kind, resource.Name))
	}
	if r.Value == nil {
		delete(s.accepted[resource], r.Name)
	} else {
		s.accepted[resource][r.Name] = *r.Value
	}
}

// inherited returns the retention and cleanup policy that a topic without overrides has on a
// broker.
func (s pendingSettings) inherited(broker int32) config.Cleanup {
	var file map[string]string
	if b := s.image.Broker(broker); b != nil {
		file = metadata.AnnouncedSettings(b.Features)
	}
	return s.inheritedWith(broker, file)
}

func (s pendingSettings) inheritedWith(broker int32, file map[string]string) config.Cleanup {
	return config.InheritedCleanup(s.of(metadata.BrokerConfig, strconv.Itoa(int(broker))), s.of(metadata.BrokerConfig, ""), file)
}

// acceptUnlessProtected adds a valid config change to s, unless deletion.protection forbids it.
// named holds the config keys in the request.
//
// The protection is read from the state before the request. So one request cannot both lift the
// protection and make a forbidden change.
func (m *machine) acceptUnlessProtected(
	s pendingSettings, resource metadata.ConfigResource, next map[string]string, named []string,
) *apiError {
	var err *apiError
	switch {
	case resource.Kind == metadata.BrokerConfig:
		err = m.checkProtectedDefaults(s, resource, next)
	case resource.Kind != metadata.TopicConfig || !m.isProtected(resource.Name):
	case !config.IsProtected(next) && !slices.Contains(named, config.DeletionProtectionKey):
		err = refuseProtected(resource.Name, "and this request replaces all its settings without naming that one")
	default:
		err = m.checkProtectedOverrides(s, resource.Name, next)
	}
	if err == nil {
		s.accepted[resource] = next
	}
	return err
}

func (m *machine) checkProtectedOverrides(s pendingSettings, topic string, next map[string]string) *apiError {
	old := m.hard.image.Config(metadata.TopicConfig, topic)
	if config.GivesUpSooner(old, next) {
		return refuseProtected(topic, "and "+config.RecoveryTimeoutKey+" would let a leader give up its remote records")
	}
	brokers := brokersOf(m.hard.image.Topic(topic).Partitions)
	for _, key := range sortedNames(old) {
		if _, stays := next[key]; !stays && config.IsCleanupKey(key) && s.lacksAllDefaultsOf(brokers) {
			return refuseProtected(topic, "and needs its own "+key+" while the defaults of its brokers are unknown")
		}
	}
	var defaults []config.Cleanup
	for _, broker := range brokers {
		defaults = append(defaults, s.inherited(broker))
	}
	// If the default retention of the topic's brokers is unknown, assume the worst: check the
	// change against the shortest possible default.
	if s.lacksAllDefaultsOf(brokers) {
		defaults = append(defaults, config.ShortestCleanup())
	}
	for _, inherited := range defaults {
		if removal := config.RemovesSooner(inherited.With(old), inherited.With(next)); removal != nil {
			return refuseProtected(topic, fmt.Sprintf("and %s would remove its records sooner", removal))
		}
	}
	return nil
}

// checkProtectedDefaults refuses a change of broker settings that would shorten the retention of a
// protected topic. It visits topics only if a broker's retention or cleanup policy changes, so
// other changes, such as a new throttle, stay cheap.
func (m *machine) checkProtectedDefaults(s pendingSettings, resource metadata.ConfigResource, next map[string]string) *apiError {
	for b := range m.hard.image.Brokers() {
		if resource.Name != "" && resource.Name != strconv.Itoa(int(b.ID)) {
			continue
		}
		before := s.inherited(b.ID)
		s.accepted[resource] = next
		after := s.inherited(b.ID)
		delete(s.accepted, resource)
		if before == after {
			continue
		}
		for _, topic := range m.sortedTopics(m.hard.replicasOn[b.ID]) {
			if !m.isProtected(topic.Name) {
				continue
			}
			overrides := s.of(metadata.TopicConfig, topic.Name)
			if removal := config.RemovesSooner(before.With(overrides), after.With(overrides)); removal != nil {
				return refuseProtected(topic.Name, fmt.Sprintf("and would inherit %s on broker %d, which removes records sooner. "+
					"The default can change if the topic sets %s itself", removal, b.ID, removal.Key))
			}
		}
	}
	return nil
}
